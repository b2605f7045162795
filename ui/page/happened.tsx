// The last steps in words, the newest in full: which rule acted, and what it said.

import { useComputed } from '@preact/signals';
import type { Citation } from '../../src/core/engine/raft/trace.ts';
import { type BrokenRule, DISOBEYED } from '../broken.ts';
import { concedes } from '../engine/departures.ts';
import type { Step } from '../engine/frame.ts';
import { linkTo } from '../rules-page.ts';
import { Facts } from './facts.tsx';
import { clock } from './journey.ts';
import { go } from './moves.ts';
import { causeOf, changesOf, effectsOf } from './sentences.ts';
import { gap, nameOf, shown, words } from './store.ts';
import { Text } from './text.tsx';

const OLDER = 5;

export function Happened() {
  const { steps } = shown.value!;
  const { ui, said } = words.value;
  const isMoving = useComputed(() => clock.value !== null);
  const newest = steps.at(-1);
  const older = steps
    .slice(0, -1)
    .filter(({ size }) => size === 'turn')
    .slice(-OLDER)
    .reverse();
  return (
    <section class="happened">
      <h2>{ui.happened}</h2>
      <div aria-live="polite" aria-busy={isMoving}>
        {newest === undefined ? <p>{said.begin()}</p> : <Newest step={newest} />}
      </div>
      <ol>
        {older.map(step => (
          <li key={step.n}>
            <button type="button" onClick={() => go(step.n)}>
              {causeOf(step)}
              {jointOf(step)}
              {effectsOf(step).join(gap.value)}
            </button>
          </li>
        ))}
      </ol>
    </section>
  );
}

/** A line of a log is no sentence, and what follows it is not part of the line. */
function jointOf(step: Step): string {
  return step.cause.kind === 'line' && effectsOf(step).length > 0 ? ' → ' : gap.value;
}

function Cited({ rule, note }: Citation) {
  const { rules, broken, remark, ui } = words.value;
  const bug = shown.value!.run.settings.broken as BrokenRule;
  const isDisobeyed = DISOBEYED[bug]?.includes(rule) === true;
  const figure = rule.startsWith('IS') ? ui.figure13 : ui.figure2;
  const source = rule.startsWith('§') ? `${ui.thesis} ${rule}` : figure;
  return (
    <li class={isDisobeyed ? 'disobeyed' : ''}>
      <small>
        <a href={linkTo(rule)} target="_blank" rel="noopener">
          {isDisobeyed ? ui.disobeyed : source}
        </a>
      </small>
      <Text>{isDisobeyed ? broken[bug] : rules[rule]}</Text>{' '}
      {note !== '' && <q>{remark(note, nameOf)}</q>}
    </li>
  );
}

function Conceded({ note }: Citation) {
  const { remark, ui } = words.value;
  return (
    <li class="departs">
      <small>{ui.departs}</small>
      {ui.concedes} <q>{remark(note, nameOf)}</q>
    </li>
  );
}

function Newest({ step }: { step: Step }) {
  const { cause } = step;
  const facts =
    cause.kind === 'message' ? cause.flight.facts.filter(([, value]) => value !== '') : [];
  return (
    <>
      <p class="cause">
        <strong>{causeOf(step)}</strong>
        {jointOf(step)}
        {effectsOf(step).join(gap.value)}
      </p>
      <Facts facts={facts} />
      {cause.kind !== 'line' && <Facts facts={changesOf(step)} />}
      <ul class="rules">
        {step.rules.map((citation, i) => {
          const Rule = citation.rule === 'Cand4' && concedes(step) ? Conceded : Cited;
          return <Rule key={`${i}/${citation.rule}`} {...citation} />;
        })}
      </ul>
    </>
  );
}
