// What is real, what is simulated, and what each lesson sets apart from production nodes.

import { DEFAULTS } from '../../src/core/engine/raft/config.ts';
import type { BrokenRule } from '../broken.ts';
import { USUAL } from '../engine/run.ts';
import { LESSONS } from '../lessons/index.ts';
import { visit } from './opening.ts';
import { words } from './store.ts';
import { Text } from './text.tsx';

const SWITCHES = ['preVote', 'checkQuorum', 'noop', 'timers'] as const;

export function Fidelity() {
  const { ui, lessons, switches, broken } = words.value;
  const { title, scenes } = lessons['fidelity']!;
  const production = { ...DEFAULTS, timers: true };
  return (
    <article class="article">
      <h1 tabIndex={-1}>{title}</h1>
      {scenes.map(({ say }) => (
        <p class="say" key={say}>
          <Text>{say}</Text>
        </p>
      ))}
      <table>
        <thead>
          <tr>
            <td />
            {SWITCHES.map(name => (
              <th scope="col" key={name}>
                {switches[name]}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {LESSONS.map(({ id, settings }) => (
            <tr key={id}>
              <th scope="row">
                <button type="button" onClick={() => visit(id)}>
                  {lessons[id]?.title}
                </button>
                {settings?.broken && <small>{broken[settings.broken as BrokenRule]}</small>}
              </th>
              {SWITCHES.map(name => {
                const value = { ...USUAL, ...settings }[name];
                return (
                  <td key={name} class={value === production[name] ? '' : 'other'}>
                    {value ? ui.isOn : ui.isOff}
                  </td>
                );
              })}
            </tr>
          ))}
        </tbody>
      </table>
    </article>
  );
}
