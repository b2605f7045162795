// The logs of all servers as their lines tell them, and whether a log that is printed whole can be one.

import type { Cell } from './frame.ts';
import { isUnnamed, UnnamedStructs } from './lines/unnamed-structs.ts';
import { cellOf, wordsOf } from './log-words.ts';
import type { Seen } from './seen.ts';
import { SeenLog } from './seen-log.ts';

/** Most lines repeat what the ones before have told of a log: the same text gives the same cells. */
export class LogReader {
  readonly #cells = new Map<string, Cell | null>();
  readonly #read = new Map<string, readonly Cell[]>();
  readonly #structs = new UnnamedStructs();
  readonly #logs = new Map<string, SeenLog>();
  readonly #commits = new Map<string, number>();
  /** Servers whose log has been printed without its beginning. */
  readonly #cut = new Set<string>();
  /** Entry 1, once somebody has committed it. */
  #first: Cell | undefined;

  /** Another cluster begins. */
  forget(): void {
    for (const known of [this.#logs, this.#commits, this.#cut]) known.clear();
    this.#first = undefined;
  }

  entry(server: string, text: string): Seen['log'] {
    const [index = '', ...rest] = text.split(':');
    const from = Number(index);
    const cell = Number.isSafeInteger(from) ? this.#cell(from, rest.join(':')) : null;
    const log = this.#logOf(server);
    // Without the one before it nobody knows what stands there.
    if (cell === null || from < 1 || from > log.cells.length + 1) return null;
    const part = { from, cells: [cell] };
    log.change(part);
    return part;
  }

  /** Null when an entry can't be read. */
  cellsOf(text: string, termMax: number): readonly Cell[] | null {
    const known = this.#read.get(text);
    if (known !== undefined) return known;
    const words = wordsOf(text);
    const named = isUnnamed(words[0] ?? '') ? this.#structs.named(words, termMax) : words;
    const cells = named?.map((word, i) => this.#cell(i + 1, word));
    if (!cells?.every(cell => cell !== null)) return null;
    if (this.#read.size === LOGS_KNOWN) this.#read.clear();
    this.#read.set(text, cells);
    return cells;
  }

  /** Null for a log that lacks what its server has committed: its beginning may have gone into a snapshot. */
  whole(server: string, cells: readonly Cell[], commit: number): Seen['log'] {
    const log = this.#logOf(server);
    const before = this.#commits.get(server) ?? 0;
    const committed = log.cells === cells ? [] : log.cells.slice(0, before);
    const isKept =
      cells.length >= Math.max(before, commit) &&
      committed.every((cell, i) => isSame(cell, cells[i]));
    const isWhole = isKept && !this.#isCut(server, cells, Math.max(before, commit));
    if (!isWhole && !hasBeginning(cells, committed)) {
      this.#cut.add(server);
      return null;
    }
    const part = { from: 1, cells };
    log.change(part);
    return part;
  }

  commits(server: string, index: number): void {
    this.#commits.set(server, Math.max(index, this.#commits.get(server) ?? 0));
    if (index > 0) this.#first ??= this.#logOf(server).cells[0];
  }

  /** Where snapshots are made, a server may get one in place of entries that it never had. */
  #isCut(server: string, cells: readonly Cell[], commit: number): boolean {
    const isKnown = commit === 0 || this.#logOf(server).isTold;
    if ((this.#cut.size === 0 && isKnown) || cells.length === 0) return false;
    return this.#first === undefined ? this.#cut.has(server) : !isSame(this.#first, cells[0]);
  }

  #logOf(server: string): SeenLog {
    const log = this.#logs.get(server) ?? new SeenLog();
    this.#logs.set(server, log);
    return log;
  }

  #cell(index: number, word: string): Cell | null {
    const place = `${index}:${word}`;
    let cell = this.#cells.get(place);
    if (cell === undefined) {
      cell = cellOf(index, word);
      this.#cells.set(place, cell);
    }
    return cell;
  }
}

const LOGS_KNOWN = 1_000;

/** It still begins with a command that stands nowhere else: no snapshot has taken what it lacks. */
function hasBeginning([first]: readonly Cell[], committed: readonly Cell[]): boolean {
  if (first === undefined || first.text === '' || !isSame(first, committed[0])) return false;
  return committed.every((cell, i) => i === 0 || !isSame(first, cell));
}

function isSame({ term, text }: Cell, other: Cell | undefined): boolean {
  return other !== undefined && term === other.term && text === other.text;
}
