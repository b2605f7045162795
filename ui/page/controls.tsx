import { useComputed } from '@preact/signals';
import type { Size } from '../engine/frame.ts';
import { clock } from './journey.ts';
import { hashText } from './link.ts';
import { back, forward, go, play } from './moves.ts';
import { next, visit } from './opening.ts';
import { followingLesson, isAsked, isPlaying, isUndecided, shown, size, words } from './store.ts';

function mainWord(): 'skip' | 'next' | 'nextLesson' {
  if (clock.value !== null) return 'skip';
  return followingLesson.value === undefined || isAsked.value ? 'next' : 'nextLesson';
}

export function Controls() {
  const { ui, sizes, said } = words.value;
  const { frame, length, stops, ended, broken } = shown.value!;
  const isOver = ended && frame.n === length;
  const main = useComputed(() => words.value.ui[mainWord()]);
  return (
    <section class="controls" aria-label={ui.position}>
      <div class="walk">
        <button type="button" onClick={() => back()} disabled={frame.n === 0}>
          ← {ui.back}
        </button>
        <button
          type="button"
          class="main"
          onClick={() => next()}
          disabled={isOver && followingLesson.value === undefined}
        >
          {main} →
        </button>
        <button type="button" onClick={play} aria-pressed={isPlaying.value}>
          {isPlaying.value ? ui.pause : ui.play}
        </button>
        <button
          type="button"
          class="step"
          onClick={() => back(size.value)}
          disabled={frame.n === 0}
          aria-label={ui.stepBack}
          title={ui.stepBack}
        >
          ‹
        </button>
        <button
          type="button"
          class="step"
          onClick={() => forward(size.value)}
          disabled={isOver}
          aria-label={ui.stepOn}
          title={ui.stepOn}
        >
          ›
        </button>
      </div>
      <input
        type="range"
        min={0}
        max={Math.max(length, stops.at(-1) ?? 0)}
        value={frame.n}
        aria-label={ui.position}
        onInput={event => go(Number(event.currentTarget.value))}
      />
      <div class="fine">
        <span title={hashText(frame.hash)}>{said.step(frame.n, Math.round(frame.at))}</span>
        {isOver && <span class="ended">{ui.ended}</span>}
        {broken === null ? (
          <button type="button" class="holds" onClick={() => visit('figure-3')}>
            {isUndecided.value ? `? ${ui.undecided}` : `✓ ${ui.sound}`}
          </button>
        ) : (
          <button type="button" class="harm" onClick={() => go(broken)}>
            ✗ {ui.harm} {broken}
          </button>
        )}
        <label>
          <span class="what">{ui.stepSize} </span>
          <select
            value={size.value}
            onChange={event => {
              size.value = event.currentTarget.value as Size;
            }}
          >
            {Object.entries(sizes).map(([id, name]) => (
              <option key={id} value={id}>
                {name}
              </option>
            ))}
          </select>
        </label>
      </div>
    </section>
  );
}
