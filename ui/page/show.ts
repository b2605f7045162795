// Shows an answer of the engine, and keeps the address in step with it.

import { batch } from '@preact/signals';
import type { Shown } from '../engine/player.ts';
import type { ProblemName } from '../engine/problem.ts';
import { changedSettings } from '../lessons/index.ts';
import { type Own, writeLink } from './link.ts';
import { remember } from './memory.ts';
import { canTravel, logForLink } from './own-log.ts';
import { publicLink } from './public-link.ts';
import { keepRuns, SANDBOX } from './sandbox-runs.ts';
import { chosenMessage, isArticle, lesson, notice, problem, seed, shown, words } from './store.ts';

export async function show(wish: Shown | Promise<Shown>, id = lesson.value): Promise<void> {
  notice.value = '';
  chosenMessage.value = null;
  try {
    const value = await wish;
    // Together, or the words of one lesson would stand beside the picture of another.
    batch(() => {
      [lesson.value, shown.value, problem.value] = [id, value, null];
    });
    if (id === SANDBOX) keepRuns(value);
    clearTimeout(addressTimer);
    isAddressDue = true;
    addressTimer = setTimeout(writeAddress, ADDRESS_MS);
  } catch (error) {
    problem.value = explain(error instanceof Error ? error.message : String(error));
  }
}

/** What the engine has found wrong, in the language of the page; what it did not expect, as it is. */
function explain(message: string): string {
  const [, name = '', detail = ''] = /^(\w+)(?:: (.*))?$/s.exec(message) ?? [];
  const { problems } = words.value;
  if (!Object.hasOwn(problems, name)) return message;
  const text = problems[name as ProblemName];
  return detail === '' ? text : `${text} (${detail})`;
}

/** Browsers refuse an address that changes as fast as a slider moves. */
const ADDRESS_MS = 150;
/** Marks what this page has written: nobody has shared it. */
export const OWN_ENTRY = 'own';
let addressTimer: ReturnType<typeof setTimeout> | undefined;

/** The lesson that the address names, once somebody is in it: from the next one the browser leads back to it. */
let written: string | null = null;
/** The address of the run that was shown last. An article is no run. */
let runAddress = '';
let isKept = false;
let isAddressDue = false;

/** Another run is about to open: the browser's Back button must lead to the present one, at its present step. */
export function keepInHistory(): void {
  if (isAddressDue) writeAddress();
  isKept = written !== null;
}

/** The address stays as it is until something else is shown, which then takes its place in the history. */
export function keepAddress(): void {
  clearTimeout(addressTimer);
  [written, isKept, isAddressDue] = [null, false, false];
}

export function isLastRun(address: string): boolean {
  return address === runAddress;
}

function writeAddress(): void {
  clearTimeout(addressTimer);
  if (shown.value === null) return;
  const link = writeLink(lesson.value, shown.value, ownPart(shown.value));
  const isNext =
    (written !== null && written !== lesson.value) || (isKept && link !== location.hash);
  history[isNext ? 'pushState' : 'replaceState'](OWN_ENTRY, '', link);
  [written, isKept, isAddressDue] = [lesson.value, false, false];
  if (!isArticle(lesson.value)) runAddress = link;
  remember('lesson', link);
}

function ownPart({ isOwn, isRecording, run: { settings, acts } }: Shown): Own | null {
  if (lesson.value === 'sim' && seed.value !== null) return { seed: seed.value };
  if (lesson.value === 'own') return logForLink();
  if (isRecording || isArticle(lesson.value)) return null;
  const changed = changedSettings(lesson.value, settings);
  if (Object.keys(changed).length > 0) return { settings: changed, acts };
  return isOwn ? { acts } : null;
}

export async function share(): Promise<void> {
  writeAddress();
  const link = publicLink(location.href, import.meta.env['KONTIKI_PLAYGROUND_URL']);
  try {
    await navigator.clipboard.writeText(link);
  } catch {
    prompt(words.value.ui.share, link);
  }
  const { shared, logStays } = words.value.ui;
  const isLeft = lesson.value === 'own' && !canTravel();
  notice.value = isLeft ? logStays : shared;
}
