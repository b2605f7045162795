// The settings of the sandbox's cluster. A change starts a new cluster.

import { SERVERS_MAX } from '../engine/checked.ts';
import type { Settings } from '../engine/run.ts';
import { changedSettings } from '../lessons/index.ts';
import { open } from './opening.ts';
import { shown, words } from './store.ts';

const CHOICES = {
  servers: Array.from({ length: SERVERS_MAX }, (_, i) => i + 1),
  delayMs: [12, 50, 100, 200, 400],
  lossPercent: [0, 10, 30, 60, 90],
  electionMs: [60, 150, 300, 1000, 3000],
};

function change(to: Partial<Settings>): void {
  void open('sandbox', { ...changedSettings('sandbox', shown.value!.run.settings), ...to });
}

export function SandboxSettings() {
  const { ui } = words.value;
  return (
    <fieldset class="tool founding">
      <legend>{ui.founding}</legend>
      <Choice name="servers" label={ui.serverCount} />
      <Choice name="delayMs" label={ui.messageDelay} />
      <Choice name="lossPercent" label={ui.messageLoss} />
      <Choice name="electionMs" label={ui.electionTimeout} />
      <p class="help">{ui.timingHelp}</p>
      <Switch name="preVote" />
      <Switch name="checkQuorum" />
    </fieldset>
  );
}

function Choice({ name, label }: { name: keyof typeof CHOICES; label: string }) {
  const value = shown.value!.run.settings[name];
  // A link may have a value that is not offered.
  const values = [...new Set([...CHOICES[name], value])].sort((a, b) => a - b);
  return (
    <label>
      {label}{' '}
      <select
        name={name}
        value={value}
        onChange={event => change({ [name]: Number(event.currentTarget.value) })}
      >
        {values.map(one => (
          <option key={one}>{one}</option>
        ))}
      </select>
    </label>
  );
}

function Switch({ name }: { name: 'preVote' | 'checkQuorum' }) {
  const isOn = shown.value!.run.settings[name];
  return (
    <label>
      <input type="checkbox" checked={isOn} onChange={() => change({ [name]: !isOn })} />{' '}
      {words.value.ui[name]}
    </label>
  );
}
