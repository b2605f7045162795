// What the page knows.

import { computed, effect, signal } from '@preact/signals';
import type { SimulateOptions } from '../../src/verify/sim/types.ts';
import type { Verdict } from '../engine/elsewhere.ts';
import type { Size } from '../engine/frame.ts';
import type { LogFinding } from '../engine/log-file.ts';
import type { Shown } from '../engine/player.ts';
import type { Found } from '../engine/studio.ts';
import { isComplete, isSound } from '../engine/verdict.ts';
import { EN } from '../words/en.ts';
import type { LessonWords, SceneWords, Words } from '../words/types.ts';
import { ZH } from '../words/zh.ts';
import { remember } from './memory.ts';
import { bringIntoSight, focusSoon } from './sight.ts';

export type Language = 'en' | 'zh';

/** What the tools beside the lessons have found. */
export type News =
  | { readonly kind: 'reading' }
  | { readonly kind: 'waiting'; readonly rule: string }
  | { readonly kind: 'rule'; readonly rule: string; readonly found: Found | null }
  | { readonly kind: 'log'; readonly finding: LogFinding; readonly isLabRun: boolean }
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
/** Of the run of the simulator that is shown. */
export const seed = signal<SimulateOptions | null>(null);
export const isPlaying = signal(false);
/** The menu of the chosen server is open. */
export const isTouched = signal(false);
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

/** Whether the page with this id is a text without a run. */
export function isArticle(id: string): boolean {
  return id === 'fidelity' || id === 'figure-3';
}

/** The lesson whose run is still open behind the shown article. */
export const behindArticle = signal<string | null>(null);

/** The shown log is a recording of `npm run lab -- --open`. */
export const isLabRun = computed(
  () => lesson.value === 'own' && news.value?.kind === 'log' && news.value.isLabRun,
);

export const lessonWords = computed<LessonWords>(() => {
  return (
    words.value.lessons[isLabRun.value ? 'lab' : lesson.value] ?? words.value.lessons['sandbox']!
  );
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

/** No property is broken up to the shown step, but the log does not show that they hold. */
export const isUndecided = computed(() => {
  if (lesson.value !== 'own') return false;
  return news.value?.kind !== 'log' || hasGaps.value || !isComplete(news.value.finding);
});

export const chosenAnswer = computed(() => answers.value[`${lesson.value}/${scene.value}`]);

export function nameOf(id: number): string {
  return shown.value?.run.settings.names[id - 1] ?? `S${id}`;
}

effect(() => {
  document.title = `${lessonWords.value.title} · ${words.value.ui.title}`;
});

/** A search, a long file, a run of the simulator: the engine answers nobody else meanwhile. */
export const isBusy = signal(false);
/** Moves the focus into the menu, for keyboard users; closeMenu() returns it to the button. */
export function openMenu(): void {
  isMenuOpen.value = true;
  focusSoon('.menu [aria-current]');
}

export function closeMenu(): void {
  if (!isMenuOpen.value) return;
  isMenuOpen.value = false;
  focusSoon('header [aria-expanded]');
}

export function answer(chosen: number): void {
  answers.value = { ...answers.value, [`${lesson.value}/${scene.value}`]: chosen };
  notice.value = '';
  bringIntoSight('.why', 'nearest');
}

export function speak(chosen: Language): void {
  words.value = chosen === 'zh' ? ZH : EN;
  language.value = chosen;
  document.documentElement.lang = chosen === 'zh' ? 'zh-Hans' : 'en';
  remember('language', chosen);
}
