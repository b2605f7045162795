// The end of a program's output, in a bounded space.

import { stripVTControlCharacters } from 'node:util';

const LINES_MAX = 20;
const LINE_CHARS_MAX = 300;
/** Every status of a node has the lines of each failure. */
const CHARS_MAX = 2000;
const KEPT_BYTES = 16 * 1024;
const FRAME = /^\s+at /;
const FRAMES_MAX = 3;
const NEWLINE = 10;

/**
 * Keeps the last lines of a program's output. It only copies bytes while the program runs, and finds the lines when they are
 * asked for.
 */
export class LastLines {
  #whole: Buffer = Buffer.alloc(0);
  /** The unfinished line of each stream. */
  readonly #partial: Buffer[] = [];
  #bytes = 0;

  /** Without colours and empty lines. If earlier output is left out, the first line is a mark. */
  get lines(): string[] {
    const all = [...this.#whole.toString().split('\n'), ...this.#partial.map(String)]
      // A progress bar writes its line again after each carriage return.
      .map(line => stripVTControlCharacters(line).trimEnd().split('\r').at(-1)!)
      .filter(line => line !== '')
      .flatMap(shortenTrace);
    const lines = all
      .slice(-LINES_MAX)
      .map(line =>
        line.length > LINE_CHARS_MAX ? `${line.slice(0, LINE_CHARS_MAX).toWellFormed()}…` : line,
      );
    while (lines.join('').length > CHARS_MAX) lines.shift();
    return lines.length < all.length || this.#bytes > KEPT_BYTES ? ['…', ...lines] : lines;
  }

  /** Returns the function that takes the bytes of one stream. */
  stream(): (bytes: Buffer) => void {
    const i = this.#partial.push(Buffer.alloc(0)) - 1;
    return bytes => {
      this.#bytes += bytes.length;
      const end = bytes.lastIndexOf(NEWLINE) + 1;
      if (end > 0) {
        this.#whole = endOf([this.#whole, this.#partial[i]!, bytes.subarray(0, end)]);
        this.#partial[i] = Buffer.alloc(0);
      }
      if (end < bytes.length) this.#partial[i] = endOf([this.#partial[i]!, bytes.subarray(end)]);
    };
  }
}

/** The frames of a long stack trace would push its error out. */
function shortenTrace(line: string, i: number, lines: readonly string[]): string[] {
  const isDeep = (frames: number) =>
    i >= frames && lines.slice(i - frames, i + 1).every(one => FRAME.test(one));
  if (!isDeep(FRAMES_MAX)) return [line];
  return isDeep(FRAMES_MAX + 1) ? [] : ['    …'];
}

function endOf(parts: readonly Buffer[]): Buffer {
  return Buffer.concat(parts.map(part => part.subarray(-KEPT_BYTES))).subarray(-KEPT_BYTES);
}
