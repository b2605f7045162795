// The properties that the shown step breaks. They follow the lesson's text, so that both are visible together.

import type { BrokenRule } from '../broken.ts';
import { gap, lesson, shown, words } from './store.ts';
import { Text } from './text.tsx';

/** The prefix of a failed assertion of the core. */
const ASSERTED = /^raft: assertion failed: /;

export function Verdict() {
  const { remark, properties, ui } = words.value;
  const { steps, run } = shown.value!;
  const step = steps.at(-1);
  const rule = lesson.value === 'break' ? run.settings.broken : null;
  return (
    <div class="verdict" aria-live="polite">
      {rule !== null && (
        <p class="taken-out">
          <TakenOut rule={rule} />
        </p>
      )}
      {step?.broken.map(({ property, message }) => (
        <p class="broken" key={message}>
          <strong>
            {ui.broken}: {property}.
          </strong>{' '}
          {properties[property]} <q>{remark(message)}</q>
        </p>
      ))}
      {step?.failure != null && (
        <p class="broken">
          <strong>{ui.mistaken}</strong>
          {gap}
          <q>{remark(step.failure.replace(ASSERTED, ''))}</q>
        </p>
      )}
    </div>
  );
}

export function TakenOut({ rule }: { rule: string }) {
  const { ui, broken } = words.value;
  return (
    <>
      <strong>{ui.takenOut}</strong>
      {gap}
      <Text>{broken[rule as BrokenRule]}</Text>
      {gap}
    </>
  );
}
