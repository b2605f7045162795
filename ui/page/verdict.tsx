// The properties that the shown step breaks. They follow the lesson's text, so that both are visible together.

import { gap, shown, words } from './store.ts';

/** The prefix of a failed assertion of the core. */
const ASSERTED = /^raft: .*does not: /;

export function Verdict() {
  const { remark, properties, ui } = words.value;
  const step = shown.value!.steps.at(-1);
  return (
    <div class="verdict" aria-live="polite">
      {step?.failure != null && (
        <p class="broken">
          <strong>{ui.mistaken}</strong>
          {gap}
          <q lang="en">{step.failure.replace(ASSERTED, '')}</q>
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
    </div>
  );
}
