// The settings of the sandbox's cluster. Only the button starts a new cluster, because an arrow key changes a list.

import { useSignal } from '@preact/signals';
import { SERVERS_MAX } from '../engine/checked.ts';
import type { Settings } from '../engine/run.ts';
import { restart } from './moves.ts';
import { focusSoon } from './sight.ts';
import { shown, words } from './store.ts';

const CHOICES = {
  servers: Array.from({ length: SERVERS_MAX }, (_, i) => i + 1),
  delayMs: [12, 50, 100, 200, 400],
  lossPercent: [0, 10, 30, 60, 90],
  electionMs: [60, 150, 300, 1000, 3000],
};

interface FieldProps<Name> {
  readonly name: Name;
  readonly settings: Settings;
  change(to: Partial<Settings>): void;
}

export function SandboxSettings() {
  const { settings } = shown.value!.run;
  return <Draft key={JSON.stringify(settings)} current={settings} />;
}

function Draft({ current }: { current: Settings }) {
  const { ui } = words.value;
  const draft = useSignal(current);
  const field = {
    settings: draft.value,
    change: (to: Partial<Settings>) => {
      draft.value = { ...draft.value, ...to };
    },
  };
  const start = async () => {
    await restart(draft.value);
    focusSoon('.branches [aria-pressed=true]');
  };
  return (
    <fieldset class="tool founding">
      <legend>{ui.founding}</legend>
      <Choice name="servers" label={ui.serverCount} {...field} />
      <Choice name="delayMs" label={ui.messageDelay} {...field} />
      <Choice name="lossPercent" label={ui.messageLoss} {...field} />
      <Choice name="electionMs" label={ui.electionTimeout} {...field} />
      <Switch name="preVote" {...field} />
      <Switch name="checkQuorum" {...field} />
      <button type="button" onClick={start}>
        {ui.startCluster}
      </button>
      <p class="help">{ui.timingHelp}</p>
    </fieldset>
  );
}

function Choice({
  name,
  label,
  settings,
  change,
}: FieldProps<keyof typeof CHOICES> & { label: string }) {
  const value = settings[name];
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

function Switch({ name, settings, change }: FieldProps<'preVote' | 'checkQuorum'>) {
  const isOn = settings[name];
  return (
    <label>
      <input type="checkbox" checked={isOn} onChange={() => change({ [name]: !isOn })} />{' '}
      {words.value.ui[name]}
    </label>
  );
}
