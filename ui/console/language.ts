// The language of the page, and numbers, sizes and times in it.

import { computed, effect, signal } from '@preact/signals';
import { recall, remember } from '../page/memory.ts';
import { en } from './words/en.ts';
import { zh } from './words/zh.ts';

const wished = new URLSearchParams(location.search).get('lang') ?? recall('language');
export const language = signal((wished ?? navigator.language).startsWith('zh') ? 'zh' : 'en');
export const words = computed(() => (language.value === 'zh' ? zh : en));

effect(() => {
  document.documentElement.lang = language.value === 'zh' ? 'zh-CN' : 'en';
});

export function switchLanguage(): void {
  language.value = language.value === 'zh' ? 'en' : 'zh';
  remember('language', language.value);
}

export function count(value: number): string {
  return value.toLocaleString('en', { maximumFractionDigits: value < 10 ? 1 : 0 });
}

export function size(bytes: number): string {
  const power = Math.min(4, Math.floor(Math.log2(Math.max(1, bytes)) / 10));
  return `${count(bytes / 1024 ** power)} ${['B', 'KiB', 'MiB', 'GiB', 'TiB'][power]}`;
}

const UNITS = [
  ['day', 86_400_000, 2],
  ['hour', 3_600_000, 2],
  ['minute', 60_000, 2],
  ['second', 1000, 1],
] as const;

export function duration(ms: number, round = (value: number) => value): string {
  const [unit, unitMs] = UNITS.find(([, each, from]) => ms >= from * each) ?? ['millisecond', 1];
  return `${count(round(ms / unitMs))} ${words.value.units[unit]}`;
}

/** An age or a wait, in whole seconds or a larger unit. */
export function roughDuration(ms: number): string {
  const seconds = Math.max(0, Math.round(ms / 1000));
  return seconds === 0 ? `0 ${words.value.units.second}` : duration(1000 * seconds, Math.round);
}

export function relative(at: number, now: number): string {
  const { ago, inFuture, justNow } = words.value;
  if (Math.abs(at - now) < 500) return justNow;
  return at > now ? inFuture(roughDuration(at - now)) : ago(roughDuration(now - at));
}

/** In the browser's time zone, which it names, and with the date unless that is today. */
export function clockTime(at: number): string {
  const date = new Date(at);
  const today = new Date();
  const time = `${date.toLocaleTimeString('en-GB')} ${zoneOf(date)}`;
  if (date.toDateString() === today.toDateString()) return time;
  const year = date.getFullYear() === today.getFullYear() ? undefined : 'numeric';
  return `${date.toLocaleDateString(language.value, { year, month: 'short', day: 'numeric' })} ${time}`;
}

/** The offset at that date, such as `UTC+5:30`. Abbreviations such as CST are ambiguous. */
function zoneOf(date: Date): string {
  const offset = date.getTimezoneOffset();
  if (offset === 0) return 'UTC';
  const hours = Math.floor(Math.abs(offset) / 60);
  const minutes = Math.abs(offset) % 60;
  return `UTC${offset < 0 ? '+' : '-'}${hours}${minutes === 0 ? '' : `:${minutes}`}`;
}
