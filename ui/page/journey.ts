// Plays the steps between two stops. The run's time passes between them, so messages fly and timers drain.

import { signal } from '@preact/signals';
import type { Shown } from '../engine/player.ts';
import { isTouched } from './store.ts';

/** Real milliseconds for one of the run. */
const PACE = { news: 55, heartbeats: 22, silence: 7 };
/** The pause after a step that a person should notice. */
const BEAT_MS = { act: 550, turn: 120 };
const JOURNEY_MS_MAX = 10_000;
/** What is set now is seen this much later. */
const PICTURE_MS = 16;

export const isStill = (): boolean => matchMedia('(prefers-reduced-motion: reduce)').matches;

/** The run's time while a journey is played; null at rest. */
export const clock = signal<number | null>(null);
let cut: Cut | null = null;

/** `skip` shows the end at once, `advance` the next step, and `halt` stays at the step that is shown. */
export type Cut = 'skip' | 'advance' | 'halt';

export function cutShort(how: Cut): void {
  if (cut !== 'halt') cut = how;
}

/** Resolves to the step at which the journey has ended. */
export async function travel(
  from: Shown,
  way: readonly Shown[],
  draw: (step: Shown) => void,
): Promise<Shown> {
  if (isStill() || from.isRecording) return way.at(-1)!;
  const legs = way.map((to, i) => legOf(way[i - 1] ?? from, to, i === 0));
  const haste = Math.min(1, JOURNEY_MS_MAX / legs.reduce((ms, leg) => ms + leg.restMs + leg.ms, 0));
  cut = null;
  try {
    for (const leg of legs) {
      await play(leg, haste);
      if (cut !== null) return { skip: way.at(-1)!, advance: leg.to, halt: leg.from }[cut];
      draw(leg.to);
    }
    return way.at(-1)!;
  } finally {
    clock.value = null;
  }
}

interface Leg {
  readonly from: Shown;
  readonly to: Shown;
  readonly restMs: number;
  readonly ms: number;
}

function legOf(from: Shown, to: Shown, isFirst: boolean): Leg {
  const step = from.steps.at(-1);
  const beat = step?.cause.kind === 'act' ? BEAT_MS.act : BEAT_MS.turn;
  const restMs = !isFirst && step?.size === 'turn' ? beat : 0;
  return { from, to, restMs, ms: (to.frame.at - from.frame.at) * paceOf(from) };
}

function paceOf({ frame: { flights, at }, steps }: Shown): number {
  if (flights.length === 0) return PACE.silence;
  const turnAt = steps.findLast(({ size }) => size === 'turn')?.at ?? Number.NEGATIVE_INFINITY;
  return at - turnAt < 20 ? PACE.news : PACE.heartbeats;
}

/** Both ends of a leg are drawn, however slow the browser is. */
async function play({ from, to, restMs, ms }: Leg, haste: number): Promise<void> {
  const begin = from.frame.at;
  const end = to.frame.at;
  clock.value = begin;
  let now = await nextPicture();
  let leavesAt = now + restMs * haste;
  while (cut === null && (clock.value < end || now < leavesAt)) {
    const share = ms === 0 ? 1 : Math.max(0, (now + PICTURE_MS - leavesAt) / (ms * haste));
    clock.value = share >= 1 ? end : begin + share * (end - begin);
    now = await nextPicture();
    // The run waits while a person chooses what to do to a server.
    while (isTouched.value && cut === null) {
      const later = await nextPicture();
      [leavesAt, now] = [leavesAt + later - now, later];
    }
  }
}

function nextPicture(): Promise<number> {
  return new Promise(resolve => requestAnimationFrame(resolve));
}
