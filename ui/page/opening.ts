// Opens another run: a lesson, a broken rule, a log, a seed, or what a link names.

import type { SimulateOptions } from '../../src/verify/sim/types.ts';
import { isLabLine, LAB_RECORDING } from '../engine/lab-lines.ts';
import { checkedCorrections } from '../engine/lines/corrections.ts';
import type { Shown } from '../engine/player.ts';
import { SAMPLE_LOG } from '../lessons/sample-log.ts';
import { ask } from './engine.ts';
import { clock, cutShort } from './journey.ts';
import { hashText, type Link, readLink } from './link.ts';
import { recall } from './memory.ts';
import { forward, leave } from './moves.ts';
import { fillIn, keepLog, keptLog, type OwnLog, ownLog } from './own-log.ts';
import { placeToResume, withKeptRuns } from './sandbox-runs.ts';
import { isLastRun, keepAddress, keepInHistory, OWN_ENTRY, show } from './show.ts';
import { bringIntoSight, focusSoon } from './sight.ts';
import {
  behindArticle,
  chosenServer,
  followingLesson,
  gap,
  isArticle,
  isAsked,
  isBusy,
  isMenuOpen,
  lesson,
  type News,
  news,
  notice,
  problem,
  seed,
  shown,
  words,
} from './store.ts';

const SEARCH_MS = 1500;

export async function open(id: string): Promise<void> {
  const isResumed = id === behindArticle.value;
  keepInHistory();
  // An article leaves the run open behind it, unless the engine is abandoned for it.
  const behind = isArticle(lesson.value) ? behindArticle.value : lesson.value;
  behindArticle.value = isArticle(id) && shown.value !== null && !isBusy.value ? behind : null;
  leave();
  isMenuOpen.value = false;
  if (isResumed) return show(shown.value!, id);
  if (isArticle(id)) return show(shown.value ?? ask('open', { lesson: 'election', step: 0 }), id);
  chosenServer.value = 1;
  if (id === 'own') return readLog({ text: ownLog.value.text || SAMPLE_LOG });
  news.value = null;
  const place = id === lesson.value ? { lesson: id, step: 0 } : placeToResume(id);
  await show(ask('open', withKeptRuns(place)), id);
}

/** As open(), on the user's choice: the pressed button is gone, so the focus moves to the heading. */
export async function visit(id: string): Promise<void> {
  await open(id);
  focusSoon('h1');
}

/** Goes to the next stop, or from the last one to the next lesson. `isHeld`: by a key that repeats. */
export async function next(isHeld = false): Promise<void> {
  if (clock.value !== null) return cutShort('skip');
  if (followingLesson.value === undefined || isAsked.value) return forward('stop', isHeld);
  if (!isHeld) await visit(followingLesson.value);
}

/** Shows what takes its time; `told` is what stands beside it until then. */
async function showLate(told: News, wish: Promise<Shown>, id: string): Promise<void> {
  [news.value, behindArticle.value] = [told, null];
  isBusy.value = true;
  await show(wish, id);
  isBusy.value = false;
  if (problem.value !== null) news.value = null;
}

/** Takes a rule out of the core and shows what comes of it. */
export async function breakRule(rule: string, searchMs = SEARCH_MS): Promise<void> {
  keepInHistory();
  leave();
  const wish = ask('breakRule', rule, searchMs).then(({ shown: value, found }) => {
    news.value = { kind: 'rule', rule, found };
    return value;
  });
  await showLate({ kind: 'waiting', rule }, wish, 'break');
  // The chosen rule may be far down the list.
  bringIntoSight('.told', 'end');
}

/** Shows the first run that does harm without the rule. A longer search could end at another property. */
export async function showBreach(rule: string): Promise<void> {
  behindArticle.value = null;
  await visit('break');
  await breakRule(rule, 0);
}

/** Changes the log or its pattern. The verdict was about the earlier one, so it is taken away. */
export function editLog(change: Partial<OwnLog>): void {
  keepInHistory();
  leave();
  ownLog.value = { ...ownLog.value, ...change };
  [news.value, problem.value] = [null, null];
}

export function clearLog(): void {
  editLog({ text: '', file: null });
}

export async function dropLog(file: File): Promise<void> {
  keepInHistory();
  await fillIn(file);
  await readLog();
}

/** Reads the log of the field, after this change of it. */
export async function readLog(
  change: Partial<OwnLog> = {},
  step: number | null = null,
): Promise<void> {
  leave();
  ownLog.value = { ...ownLog.value, ...change };
  const { file, text, pattern, corrections } = ownLog.value;
  const log = file ?? text;
  const wish = ask('readLog', log, pattern || corrections, step).then(
    ({ shown: value, finding }) => {
      news.value = { kind: 'log', finding, isLabRun: isLabLine(text) };
      return value;
    },
  );
  await showLate({ kind: 'reading' }, wish, 'own');
  if (problem.value !== null) await showUnread(problem.value);
  else keepLog(log);
}

/** Only the field, and what is wrong. The engine has the example open behind it. */
async function showUnread(why: string): Promise<void> {
  await show(
    ask('readLog', SAMPLE_LOG, '').then(({ shown: value }) => value),
    'own',
  );
  [problem.value, news.value] = [why, null];
}

/** `step` null: where the run breaks something. */
function openSeed(options: SimulateOptions, step: number | null): Promise<void> {
  seed.value = options;
  const wish = ask('simulate', options, step).then(({ shown: value, verdict }) => {
    news.value = { kind: 'seed', seed: options.seed, verdict };
    return value;
  });
  return showLate({ kind: 'reading' }, wish, 'sim');
}

/** Opens what the address names, or what was open last. */
export async function begin(address: string): Promise<void> {
  const isOwn = address === '' || history.state === OWN_ENTRY;
  keepAddress();
  const link = readLink(address) ?? readLink(recall('lesson') ?? '');
  if (link === null) return open('election');
  if (link.lesson === behindArticle.value && isLastRun(address)) return open(link.lesson);
  if (!isArticle(link.lesson)) [behindArticle.value, news.value] = [null, null];
  leave();
  await follow(link);
  if (problem.value !== null && link.lesson !== 'own') {
    const why = problem.value;
    await open('election');
    notice.value = words.value.ui.badLink + gap.value + why;
    return;
  }
  if (problem.value !== null) return;
  if (link.isDamaged) notice.value = words.value.ui.damaged;
  if (link.isDamaged || isOwn || link.hash === null || shown.value === null) return;
  const isSame = link.hash === hashText(shown.value.frame.hash);
  notice.value = isSame ? words.value.ui.verified : words.value.ui.differs;
}

function follow(link: Link): Promise<void> {
  const { lesson: id, step, hash, settings, acts, pattern = '' } = link;
  // A link that was written by hand names no hash: the run opens where something is to be seen.
  const at = hash === null ? null : step;
  if (link.seed !== undefined) return openSeed(link.seed, at);
  if (id === 'own' && location.search === '?lab' && link.text === undefined) {
    return openLabRecording(at);
  }
  if (id === 'own') {
    // One that names no log is of the example.
    const text = typeof link.text === 'string' ? link.text : SAMPLE_LOG;
    const corrections = checkedCorrections(link.corrections);
    ownLog.value = { text, file: null, pattern: String(pattern), corrections };
    return link.left === undefined ? readLog({}, at) : findLog(link.left, at);
  }
  if (isArticle(id)) return open(id);
  return show(ask('open', withKeptRuns({ lesson: id, step, settings, acts })), id);
}

/** Opens the run that `npm run lab -- --open` serves beside the page. */
async function openLabRecording(step: number | null): Promise<void> {
  const response = await fetch(LAB_RECORDING).catch(() => null);
  if (!response?.ok) return showUnread(words.value.ui.logLeft);
  await fillIn(new File([await response.blob()], LAB_RECORDING));
  await readLog({}, step);
}

/** A log that is too long for the address. */
async function findLog(length: number, step: number | null): Promise<void> {
  const text = keptLog(length);
  ownLog.value = { ...ownLog.value, text };
  if (text !== '') return readLog({}, step);
  await showUnread(words.value.ui.logLeft);
  // The address goes on to say so.
  keepAddress();
}
