// A log file, taken piece by piece: one of many megabytes is never held as a whole, and the page can say how
// far it is.

import { decoderOf } from './decoder.ts';
import type { LabOperation } from './lab-history.ts';
import { isLabLine, LabLines } from './lab-lines.ts';
import type { Correction } from './lines/corrections.ts';
import type { Example } from './lines/kinds.ts';
import { plain } from './lines/parts.ts';
import { WrappedLines } from './lines/wrapped.ts';
import { Problem } from './problem.ts';
import { type Finding, Recording, STEPS_MAX } from './recording.ts';
import type { Gaps, LineReader, Seen } from './seen.ts';
import { TextReader } from './text-lines.ts';
import { isTrace, TraceLines } from './trace-lines.ts';

const LINES_MAX = 1_000_000;
/** What stands behind that in a line is left out: a file without lines would be joined piece by piece. */
const LINE_MAX = 1_000_000;
/** Each step keeps all of them, and nobody can look at more. */
const SERVERS_MAX = 25;

export interface LogFinding extends Finding, Gaps {
  /** The last line that was read of a log that is too long; null when all of it was. */
  readonly readTo: number | null;
  /** One line of each kind. */
  readonly examples: readonly Example[];
  /** Empty unless this is a run of the lab whose history is not linearizable. */
  readonly operations: readonly LabOperation[];
}

/** A regular expression with named groups, or what a person has corrected in the page's own reading. */
export type Reading = string | readonly Correction[];

export interface ReadLog {
  readonly recording: Recording;
  readonly finding: LogFinding;
}

export class LogFile {
  readonly #pattern: RegExp | null;
  readonly #corrections: readonly Correction[];
  readonly #stepsMax: number;
  readonly #seen: Seen[] = [];
  readonly #wrapped = new WrappedLines();
  #reader: LineReader | null = null;
  /** The beginning of a line whose end has not come. */
  #rest = '';
  #lines = 0;
  readonly #servers = new Set<string>();

  constructor(reading: Reading, stepsMax = STEPS_MAX) {
    this.#stepsMax = stepsMax;
    this.#pattern = typeof reading === 'string' && reading !== '' ? patternOf(reading) : null;
    this.#corrections = typeof reading === 'string' ? [] : reading;
  }

  /** False when it takes no more. */
  take(text: string): boolean {
    const lines = text.split('\n');
    lines[0] = this.#rest + lines[0];
    this.#rest = lines.pop()!.slice(0, LINE_MAX);
    return lines.every(line => this.#read(line));
  }

  /** `isWhole`: nothing of it was left out. */
  end(isWhole: boolean): ReadLog {
    const hasRoom = isWhole && this.#read(this.#rest);
    this.#readAll(this.#wrapped.flush());
    if (this.#seen.length === 0) throw new Problem('emptyLog');
    const lab = this.#reader instanceof LabLines ? this.#reader : null;
    const recording = new Recording(this.#seen, this.#reader?.verdict, lab?.indexes);
    const gaps = this.#reader?.gaps ?? {
      unread: null,
      unclear: null,
      lacking: null,
      failed: null,
      untold: [],
    };
    const readTo = hasRoom ? null : this.#lines;
    const examples = this.#reader?.examples ?? [];
    const operations = lab?.operations ?? [];
    return { recording, finding: { ...recording.finding, ...gaps, readTo, examples, operations } };
  }

  #read(text: string): boolean {
    if (this.#lines === LINES_MAX || this.#seen.length >= this.#stepsMax) return false;
    this.#lines += 1;
    const line = plain(text);
    this.#reader ??= this.#readerFor(line);
    const next = { line: this.#lines, text: line };
    // A person's own pattern is written for single lines.
    this.#readAll(this.#pattern === null ? this.#wrapped.take(next) : [next]);
    return true;
  }

  #readAll(lines: readonly Example[]): void {
    for (const { line, text } of lines) {
      const seen = this.#reader!.read(text, line);
      if (seen !== null) this.#add(seen);
    }
  }

  #readerFor(firstLine: string): LineReader {
    if (this.#pattern === null && isTrace(firstLine)) return new TraceLines();
    if (this.#pattern === null && isLabLine(firstLine)) return new LabLines();
    return new TextReader(this.#pattern, this.#corrections);
  }

  #add(seen: Seen): void {
    this.#seen.push(seen);
    for (const name of [seen.server, ...(seen.others?.keys() ?? [])]) this.#servers.add(name);
    if (this.#servers.size > SERVERS_MAX) throw new Problem('manyServers', seen.text.slice(0, 60));
  }
}

/** Go and Python write `(?P<name>` for what is `(?<name>` here. */
function patternOf(text: string): RegExp {
  try {
    return new RegExp(text.replaceAll('(?P<', '(?<'));
  } catch (error) {
    throw new Problem('badPattern', (error as Error).message);
  }
}

export function readText(text: string, reading: Reading, stepsMax = STEPS_MAX): ReadLog {
  const file = new LogFile(reading, stepsMax);
  return file.end(file.take(text));
}

const SLICE_BYTES = 1_000_000;
const FILE_BYTES_MAX = 256_000_000;

/** `tell` hears which share has been read. */
export async function readFile(
  blob: Blob,
  reading: Reading,
  tell: (share: number) => void,
): Promise<ReadLog> {
  const file = new LogFile(reading);
  const decoder = await decoderOf(blob);
  const end = Math.min(blob.size, FILE_BYTES_MAX);
  let isWhole = blob.size <= FILE_BYTES_MAX;
  for (let at = 0; at < end && isWhole; at += SLICE_BYTES) {
    tell(at / end);
    const bytes = await blob.slice(at, Math.min(end, at + SLICE_BYTES)).arrayBuffer();
    isWhole = file.take(decoder.decode(new Uint8Array(bytes), { stream: true }));
  }
  return file.end(isWhole);
}
