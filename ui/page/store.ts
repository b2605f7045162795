// What the page knows, and what a person can make it do.

import { batch, computed, effect, signal } from '@preact/signals';
import type { SimulateOptions } from '../../src/sim/types.ts';
import type { Verdict } from '../engine/elsewhere.ts';
import type { Size } from '../engine/frame.ts';
import { checkedCorrections } from '../engine/lines/corrections.ts';
import type { LogFinding } from '../engine/log-file.ts';
import type { Shown } from '../engine/player.ts';
import type { ProblemName } from '../engine/problem.ts';
import type { Act, Settings } from '../engine/run.ts';
import type { Found, Stride } from '../engine/studio.ts';
import { isSound } from '../engine/verdict.ts';
import { changedSettings } from '../lessons/index.ts';
import { SAMPLE_LOG } from '../lessons/sample-log.ts';
import { EN } from '../words/en.ts';
import type { LessonWords, SceneWords, Words } from '../words/types.ts';
import { ZH } from '../words/zh.ts';
import { abandon, ask } from './engine.ts';
import { clock, cutShort, isStill, travel } from './journey.ts';
import { hashText, type Link, type Own, readLink, writeLink } from './link.ts';
import { recall, remember } from './memory.ts';
import { canTravel, fillIn, keepLog, keptLog, logForLink, type OwnLog, ownLog } from './own-log.ts';
import { publicLink } from './public-link.ts';

export type Language = 'en' | 'zh';
const PLAY_MS = 600;
/** Play rests this long at a stop of a lesson. */
const READ_MS = 4000;
const SEARCH_MS = 1500;

/** What the tools beside the lessons have found. */
export type News =
  | { readonly kind: 'reading' }
  | { readonly kind: 'waiting'; readonly rule: string }
  | { readonly kind: 'rule'; readonly rule: string; readonly found: Found | null }
  | { readonly kind: 'log'; readonly finding: LogFinding }
  | { readonly kind: 'seed'; readonly seed: number; readonly verdict: Verdict };

export const words = signal<Words>(EN);
export const language = signal<Language>('en');
/** Between two sentences: those of Chinese stand one behind the other. */
export const gap = computed(() => (language.value === 'zh' ? '' : ' '));
export const lesson = signal('election');
export const shown = signal<Shown | null>(null);
export const size = signal<Size>('message');
export const problem = signal<string | null>(null);
/** A word about what was just done: a copied link, a question that waits. */
export const notice = signal('');
export const news = signal<News | null>(null);
export const isPlaying = signal(false);
export const isMenuOpen = signal(false);
export const chosenServer = signal(1);
export const chosenMessage = signal<number | null>(null);
/** Which answer was chosen, by lesson and stop. */
export const answers = signal<Readonly<Record<string, number>>>({});

const narrow = matchMedia('(max-width: 56rem)');
export const isNarrow = signal(narrow.matches);
narrow.onchange = () => {
  isNarrow.value = narrow.matches;
};

export const lessonWords = computed<LessonWords>(() => {
  return words.value.lessons[lesson.value] ?? words.value.lessons['sandbox']!;
});

/** The last stop that was passed. */
export const scene = computed(() => {
  const { frame, stops } = shown.value ?? { frame: { n: 0 }, stops: [0] };
  return Math.max(
    0,
    stops.findLastIndex(stop => stop <= frame.n),
  );
});

export const sceneWords = computed<SceneWords>(() => {
  const { scenes } = lessonWords.value;
  return scenes[Math.min(scene.value, scenes.length - 1)]!;
});

/** The question of this stop, while it waits for an answer. */
export const isAsked = computed(() => {
  const isHere = shown.value?.stops[scene.value] === shown.value?.frame.n;
  return isHere && sceneWords.value.ask !== undefined && chosenAnswer.value === undefined;
});

/** A person has left the script of a lesson, whose words no longer fit the picture. */
export const isOffScript = computed(() => {
  if (shown.value === null || lessonWords.value.scenes.length < 2) return false;
  return shown.value.isOwn && shown.value.frame.n > shown.value.stops.at(-1)!;
});

/** The next lesson, once this one is at its end. */
export const followingLesson = computed(() => {
  if (shown.value === null || shown.value.isOwn) return undefined;
  const { stops, frame } = shown.value;
  const order = words.value.groups.flatMap(([, ids]) => ids);
  const isOver = stops.length > 1 && frame.n >= stops.at(-1)!;
  return isOver ? order[order.indexOf(lesson.value) + 1] : undefined;
});

/** The log in the field has not been read, and there is no picture of it. */
export const isUnread = computed(() => lesson.value === 'own' && news.value === null);

/** The log tells too little to say that all properties hold. */
export const hasGaps = computed(() => {
  if (news.value?.kind !== 'log') return false;
  const { finding } = news.value;
  return finding.broken === null && !isSound(finding);
});

export const chosenAnswer = computed(() => answers.value[`${lesson.value}/${scene.value}`]);

export function nameOf(id: number): string {
  return shown.value?.run.settings.names[id - 1] ?? `S${id}`;
}

effect(() => {
  document.title = `${lessonWords.value.title} · ${words.value.ui.title}`;
});

// -------------------------------------------------------------------------- the run

/** A search, a long file, a run of the simulator: the engine answers nobody else meanwhile. */
export const isBusy = signal(false);
let moving: Promise<void> | null = null;
let wanted: (() => Promise<void>) | null = null;

/**
 * One move at a time. Of those that come meanwhile only the newest is made: a key that was held must not
 * go on when it is released.
 */
async function move(wish: () => Promise<void>): Promise<void> {
  if (isBusy.value || isUnread.value || lesson.value === 'fidelity') return;
  if (moving !== null) {
    wanted = wish;
    return cutShort('halt');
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

function leave(): void {
  if (isBusy.value) abandon();
  visits += 1;
  cutShort('halt');
  [isBusy.value, isPlaying.value, moving, wanted] = [false, false, null, null];
}

let nudged = '';

/** Goes to the next stop, or from the last one to the next lesson. `isHeld`: by a key that repeats. */
export async function next(isHeld = false): Promise<void> {
  if (clock.value !== null) return cutShort('skip');
  if (followingLesson.value === undefined || isAsked.value) return forward('stop', isHeld);
  if (!isHeld) await visit(followingLesson.value);
}

/** A held key does not run over a question. */
export function forward(stride: Stride, isHeld = false): Promise<void> {
  return move(async () => {
    const at = shown.value?.frame.n ?? 0;
    if (isAsked.value && (nudged !== `${lesson.value}/${at}` || isHeld)) return nudge(at);
    if (!(await journey(stride))) return;
    const { frame, steps, stops } = shown.value!;
    const isQuiet = stride === 'stop' && steps.at(-1)?.size !== 'turn';
    if (frame.n === at || frame.n === stops.at(-1)) isPlaying.value = false;
    if (stops.includes(frame.n)) bringIntoSight('.told', 'nearest');
    else if (isQuiet && !isPlaying.value) notice.value = words.value.ui.quiet;
  });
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
  const [from, visitNow] = [shown.value!, visits];
  const way = await ask('travel', stride).catch(error => void (problem.value = error.message));
  if (way === undefined || visits !== visitNow) return false;
  notice.value = '';
  if (stride === 'stop' && !from.isRecording && !isPlaying.value)
    bringIntoSight('.picture', 'nearest');
  const end = await travel(from, way, step => void (shown.value = step));
  if (visits !== visitNow) return false;
  await show(end === way.at(-1) ? end : ask('go', end.frame.n));
  return end === way.at(-1);
}

/** Once the page is drawn. */
function bringIntoSight(selector: string, block: ScrollLogicalPosition): void {
  setTimeout(() => document.querySelector(selector)?.scrollIntoView({ block }));
}

export const back = (stride: Stride = 'stop') => move(() => show(ask('back', stride)));
export const go = (step: number) => move(() => show(ask('go', step)));
export const choose = (branch: number, step?: number) =>
  move(() => show(ask('choose', branch, step)));

/** Unlike a move, an act is never dropped for a newer one. It happens at the step that is shown. */
export async function act(what: Act): Promise<void> {
  if (isBusy.value) return;
  while (moving !== null) {
    cutShort('halt');
    await Promise.race([moving, new Promise(requestAnimationFrame)]);
  }
  await move(() => show(ask('act', what)));
}

export async function open(id: string, settings?: Partial<Settings>): Promise<void> {
  leave();
  isMenuOpen.value = false;
  chosenServer.value = 1;
  news.value = null;
  if (id === 'own') return readLog({ text: ownLog.value.text || SAMPLE_LOG });
  // A text: whatever was open stays open behind it.
  if (id === 'fidelity')
    return show(shown.value ?? ask('open', { lesson: 'election', step: 0 }), id);
  await show(ask('open', { lesson: id, step: 0, settings }), id);
}

/** As open(), by somebody who has chosen it: the button that he pressed is gone, and he reads on from the top. */
export async function visit(id: string): Promise<void> {
  await open(id);
  focusSoon('h1');
}

/** Whoever opens the lessons by a key goes on among them, and comes back to the button. */
export function openMenu(): void {
  isMenuOpen.value = true;
  focusSoon('.menu [aria-current]');
}

export function closeMenu(): void {
  if (!isMenuOpen.value) return;
  isMenuOpen.value = false;
  focusSoon('header [aria-expanded]');
}

/** Once the page is drawn. */
function focusSoon(selector: string): void {
  setTimeout(() => document.querySelector<HTMLElement>(selector)?.focus());
}

let plays = 0;

/** Plays by itself until a question waits or nothing more happens. */
export async function play(): Promise<void> {
  const own = ++plays;
  isPlaying.value = !isPlaying.value;
  if (!isPlaying.value) cutShort('halt');
  while (isPlaying.value && plays === own) {
    await (moving ?? forward('stop'));
    const { stops, frame, steps, isRecording } = shown.value!;
    const isQuiet = !isRecording && !isStill() && steps.at(-1)?.size !== 'turn';
    const restMs = stops.includes(frame.n) ? READ_MS : isQuiet ? 0 : PLAY_MS;
    await new Promise(resolve => setTimeout(resolve, restMs));
  }
}

export function answer(chosen: number): void {
  answers.value = { ...answers.value, [`${lesson.value}/${scene.value}`]: chosen };
  notice.value = '';
  bringIntoSight('.why', 'nearest');
}

// -------------------------------------------------------------------------- other runs

/** Shows what takes its time; `told` is what stands beside it until then. */
async function showLate(told: News, wish: Promise<Shown>, id: string): Promise<void> {
  news.value = told;
  isBusy.value = true;
  await show(wish, id);
  isBusy.value = false;
  if (problem.value !== null) news.value = null;
}

/** Takes a rule out of the core and shows what comes of it. */
export async function breakRule(rule: string): Promise<void> {
  leave();
  const wish = ask('breakRule', rule, SEARCH_MS).then(({ shown: value, found }) => {
    news.value = { kind: 'rule', rule, found };
    return value;
  });
  await showLate({ kind: 'waiting', rule }, wish, 'break');
  // The picture stands below a long list there.
  if (isNarrow.value) bringIntoSight('.happened', 'center');
}

export async function dropLog(file: File): Promise<void> {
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
      news.value = { kind: 'log', finding };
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

let seed: SimulateOptions | null = null;

/** `step` null: where the run breaks something. */
function openSeed(options: SimulateOptions, step: number | null): Promise<void> {
  seed = options;
  const wish = ask('simulate', options, step).then(({ shown: value, verdict }) => {
    news.value = { kind: 'seed', seed: options.seed, verdict };
    return value;
  });
  return showLate({ kind: 'reading' }, wish, 'sim');
}

async function show(wish: Shown | Promise<Shown>, id = lesson.value): Promise<void> {
  notice.value = '';
  chosenMessage.value = null;
  try {
    const value = await wish;
    // Together, or the words of one lesson would stand beside the picture of another.
    batch(() => {
      [lesson.value, shown.value, problem.value] = [id, value, null];
    });
    clearTimeout(addressTimer);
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

// -------------------------------------------------------------------------- links and choices

/** Browsers refuse an address that changes as fast as a slider moves. */
const ADDRESS_MS = 150;
/** Marks what this page has written: nobody has shared it. */
const OWN_ENTRY = 'own';
let addressTimer: ReturnType<typeof setTimeout> | undefined;

/** The lesson that the address names, once somebody is in it: from the next one the browser leads back to it. */
let written: string | null = null;

function writeAddress(): void {
  if (shown.value === null) return;
  const link = writeLink(lesson.value, shown.value, ownPart(shown.value));
  const isNext = written !== null && written !== lesson.value;
  history[isNext ? 'pushState' : 'replaceState'](OWN_ENTRY, '', link);
  written = lesson.value;
  remember('lesson', link);
}

function ownPart({ isOwn, isRecording, run: { settings, acts } }: Shown): Own | null {
  if (lesson.value === 'sim' && seed !== null) return { seed };
  if (lesson.value === 'own') return logForLink();
  if (isRecording || lesson.value === 'fidelity') return null;
  const changed = changedSettings(lesson.value, settings);
  if (Object.keys(changed).length > 0) return { settings: changed, acts };
  return isOwn ? { acts } : null;
}

/** Opens what the address names, or what was open last. */
export async function begin(address: string): Promise<void> {
  const isOwn = address === '' || history.state === OWN_ENTRY;
  clearTimeout(addressTimer);
  written = null;
  const link = readLink(address) ?? readLink(recall('lesson') ?? '');
  if (link === null) return open('election');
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
  if (id === 'own') {
    // One that names no log is of the example.
    const text = typeof link.text === 'string' ? link.text : SAMPLE_LOG;
    const corrections = checkedCorrections(link.corrections);
    ownLog.value = { text, file: null, pattern: String(pattern), corrections };
    return link.left === undefined ? readLog({}, at) : findLog(link.left, at);
  }
  if (id === 'fidelity') return open(id);
  return show(ask('open', { lesson: id, step, settings, acts }), id);
}

/** A log that is too long for the address. */
async function findLog(length: number, step: number | null): Promise<void> {
  const text = keptLog(length);
  ownLog.value = { ...ownLog.value, text };
  if (text !== '') return readLog({}, step);
  await showUnread(words.value.ui.logLeft);
  // The address goes on to say so.
  clearTimeout(addressTimer);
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

export function speak(chosen: Language): void {
  words.value = chosen === 'zh' ? ZH : EN;
  language.value = chosen;
  document.documentElement.lang = chosen === 'zh' ? 'zh-Hans' : 'en';
  remember('language', chosen);
}
