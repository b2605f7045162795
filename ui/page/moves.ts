// Moves within the run that is open.

import type { Act, Settings } from '../engine/run.ts';
import type { Stride } from '../engine/studio.ts';
import { abandon, ask } from './engine.ts';
import { type Cut, cutShort, isStill, travel } from './journey.ts';
import { show } from './show.ts';
import { bringIntoSight } from './sight.ts';
import {
  isArticle,
  isAsked,
  isBusy,
  isPlaying,
  isTouched,
  isUnread,
  lesson,
  notice,
  problem,
  shown,
  words,
} from './store.ts';

const PLAY_MS = 600;
/** Play rests this long at a stop of a lesson. */
const READ_MS = 4000;

let moving: Promise<void> | null = null;
let wanted: (() => Promise<void>) | null = null;

/**
 * One move at a time. Of those that come meanwhile only the newest is made: a key that was held must not
 * go on when it is released.
 */
async function move(wish: () => Promise<void>, cut: Cut = 'halt'): Promise<void> {
  if (isBusy.value || isUnread.value || isArticle(lesson.value)) return;
  if (moving !== null) {
    wanted = wish;
    return cutShort(cut);
  }
  const own = wish();
  moving = own;
  await own;
  if (moving !== own) return;
  const newest = wanted;
  [moving, wanted] = [null, null];
  if (newest !== null) await move(newest);
}

/** Grows when something else is opened: a journey that began before must not draw into it. */
let visits = 0;

export function leave(): void {
  if (isBusy.value) abandon();
  visits += 1;
  cutShort('halt');
  [isBusy.value, isPlaying.value, moving, wanted] = [false, false, null, null];
}

let nudged = '';

/** A held key does not run over a question. */
export function forward(stride: Stride, isHeld = false): Promise<void> {
  if (!isPlaying.value) isTouched.value = false;
  return move(async () => {
    const at = shown.value?.frame.n ?? 0;
    if (isAsked.value && (nudged !== `${lesson.value}/${at}` || isHeld)) return nudge(at);
    if (!(await journey(stride))) return;
    const { frame, steps, stops } = shown.value!;
    const isQuiet = stride === 'stop' && steps.at(-1)?.size !== 'turn';
    if (frame.n === at || frame.n === stops.at(-1)) isPlaying.value = false;
    if (stops.includes(frame.n)) bringIntoSight('.told', 'nearest');
    else if (isQuiet && !isPlaying.value) notice.value = words.value.ui.quiet;
  }, 'advance');
}

function nudge(at: number): void {
  nudged = `${lesson.value}/${at}`;
  isPlaying.value = false;
  notice.value = words.value.ui.answerFirst;
  bringIntoSight('.told', 'nearest');
  document.querySelector<HTMLElement>('.answers button')?.focus({ preventScroll: true });
}

/** Resolves to whether it has come to its end. */
async function journey(stride: Stride): Promise<boolean> {
  const from = shown.value!;
  const visitNow = visits;
  const way = await ask('travel', stride).catch(error => void (problem.value = error.message));
  if (way === undefined || visits !== visitNow) return false;
  notice.value = '';
  if (stride === 'stop' && !from.isRecording && !isPlaying.value)
    bringIntoSight('.picture', 'nearest');
  const end = await travel(from, way, step => void (shown.value = step));
  if (visits !== visitNow) return false;
  await show(end === way.at(-1) ? end : ask('halt', end.frame.n, from.length));
  return end === way.at(-1);
}

/** Play ends, or it would run away from the step that a person has asked for. */
function jump(wish: () => Promise<void>): Promise<void> {
  isPlaying.value = false;
  return move(wish);
}

export const back = (stride: Stride = 'stop') => jump(() => show(ask('back', stride)));
export const go = (step: number) => jump(() => show(ask('go', step)));
export const choose = (branch: number, step?: number) =>
  jump(() => show(ask('choose', branch, step)));

export const restart = (settings: Settings) => jump(() => show(ask('restart', settings)));

/** Unlike a move, an act is never dropped for a newer one. It happens at the step that is shown. */
export async function act(what: Act): Promise<void> {
  if (isBusy.value) return;
  while (moving !== null) {
    cutShort('halt');
    await Promise.race([moving, new Promise(requestAnimationFrame)]);
  }
  await move(() => show(ask('act', what)));
}

let plays = 0;

/** Plays by itself until a question waits or nothing more happens. */
export async function play(): Promise<void> {
  const own = ++plays;
  isTouched.value = false;
  isPlaying.value = !isPlaying.value;
  if (!isPlaying.value) cutShort('halt');
  while (isPlaying.value && plays === own) {
    if (!isTouched.value) await (moving ?? forward('stop'));
    const { stops, frame, steps, isRecording } = shown.value!;
    const isQuiet = !isRecording && !isStill() && steps.at(-1)?.size !== 'turn';
    const restMs = stops.includes(frame.n) ? READ_MS : isQuiet ? 0 : PLAY_MS;
    await new Promise(resolve => setTimeout(resolve, restMs));
  }
}
