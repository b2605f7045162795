// The log of one's own that stands in the field, and what of it goes along with a link.

import { signal } from '@preact/signals';
import { decoderOf } from '../engine/decoder.ts';
import type { Correction } from '../engine/lines/corrections.ts';
import { SAMPLE_LOG } from '../lessons/sample-log.ts';
import type { Own } from './link.ts';
import { recall, remember } from './memory.ts';

export interface OwnLog {
  readonly text: string;
  /** A long file stays a file, and the field shows its beginning. */
  readonly file: File | null;
  readonly pattern: string;
  readonly corrections: readonly Correction[];
}

export const ownLog = signal<OwnLog>({
  text: SAMPLE_LOG,
  file: null,
  pattern: '',
  corrections: [],
});
/** A text field with megabytes in it stops the page. */
const TEXT_SHOWN = 100_000;
/** Longer ones do not travel with a link. */
const LOG_SHARED = 4_000;

export async function fillIn(file: File): Promise<void> {
  const decoder = await decoderOf(file);
  const text = decoder.decode(await file.slice(0, TEXT_SHOWN).arrayBuffer());
  ownLog.value = { ...ownLog.value, text, file: file.size > TEXT_SHOWN ? file : null };
}

export function canTravel(): boolean {
  const { text, file } = ownLog.value;
  return file === null && text.length <= LOG_SHARED;
}

export function logForLink(): Own | null {
  const { text, pattern, corrections } = ownLog.value;
  if (text === SAMPLE_LOG && pattern === '' && corrections.length === 0) return null;
  return { ...(canTravel() ? { text } : { left: text.length }), pattern, corrections };
}

/** One that is too long for the address is still there after a reload of this tab. */
export function keepLog(log: string | File): void {
  if (typeof log === 'string' && log.length > LOG_SHARED) remember('log', log, 'sessionStorage');
}

/** Empty when this tab has not read a log of this length. */
export function keptLog(length: number): string {
  const text = recall('log', 'sessionStorage');
  return text?.length === length ? text : '';
}
