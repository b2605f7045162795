// Shows how the lines of a log were read. A person corrects that by pointing at a word.

import { useSignal } from '@preact/signals';
import {
  correctedParts,
  kindOf,
  MEANINGS,
  type Meaning,
  wordsIn,
} from '../engine/lines/corrections.ts';
import { type Example, Kinds } from '../engine/lines/kinds.ts';
import { overlap, plain } from '../engine/lines/parts.ts';
import { readLog } from './opening.ts';
import { ownLog } from './own-log.ts';
import { hasGaps, isUnread, news, shown, words } from './store.ts';

const WORD_SHOWN = 60;

export function LineReading() {
  const { log } = words.value;
  const { pattern, corrections } = ownLog.value;
  const examples = examplesNow();
  const cause = isUnread.value ? undefined : shown.value?.steps.at(-1)?.cause;
  if (pattern !== '' || examples.length === 0) return null;
  return (
    <section class="reading">
      <h2>{log.howRead}</h2>
      <p class="help">{log.pointAt}</p>
      {cause?.kind === 'line' && <ReadLine key={cause.line} {...cause} />}
      <details open={isUnread.value || hasGaps.value || corrections.length > 0}>
        <summary>{log.kinds(examples.length)}</summary>
        {examples.map(example => (
          <ReadLine key={example.line} {...example} />
        ))}
      </details>
      {corrections.length > 0 && (
        <button type="button" onClick={() => readLog({ corrections: [] })}>
          {log.forget}
        </button>
      )}
    </section>
  );
}

/** Of a log that the engine has refused, or is still reading, the field has the lines. */
function examplesNow(): readonly Example[] {
  if (news.value?.kind === 'log') return news.value.finding.examples;
  const kinds = new Kinds();
  for (const [i, text] of ownLog.value.text.split('\n', 1_000).entries()) {
    kinds.add({ line: i + 1, text: plain(text) });
  }
  return kinds.examples;
}

function ReadLine({ line, text }: Example) {
  const { meanings } = words.value.log;
  const pointed = useSignal<number | null>(null);
  const all = wordsIn(text);
  const parts = correctedParts(text, ownLog.value.corrections);
  const correct = (means: Meaning) => {
    const correction = { kind: kindOf(all), word: pointed.value!, means };
    pointed.value = null;
    void readLog({ corrections: [...ownLog.value.corrections, correction] });
  };
  return (
    <div class="read-line">
      <span class="number">{line}</span>
      {all.map((word, i) => {
        const part = parts.find(one => overlap(one, word));
        const point = () => {
          pointed.value = pointed.value === i ? null : i;
        };
        return (
          <span key={word.from}>
            {text.slice(all[i - 1]?.to ?? 0, word.from)}
            <button
              type="button"
              class={part && 'understood'}
              aria-pressed={pointed.value === i}
              onClick={point}
            >
              {word.text.length > WORD_SHOWN ? `${word.text.slice(0, WORD_SHOWN)}…` : word.text}
              {part !== undefined && part.to <= word.to && <small>{meanings[part.field]}</small>}
            </button>
          </span>
        );
      })}
      {text.slice(all.at(-1)?.to).slice(0, WORD_SHOWN)}
      {pointed.value !== null && <Meanings choose={correct} />}
    </div>
  );
}

function Meanings({ choose }: { choose: (means: Meaning) => void }) {
  const { meanings, thisIs } = words.value.log;
  return (
    <fieldset class="acts">
      <legend>{thisIs}</legend>
      {MEANINGS.map(means => (
        <button type="button" key={means} onClick={() => choose(means)}>
          {meanings[means]}
        </button>
      ))}
    </fieldset>
  );
}
