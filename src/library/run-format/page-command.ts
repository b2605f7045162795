// The binary command with one part of a batch of `kontiki run`. It is a stored format:
//
//     command   epoch sequence batch flags [format pageSize pageCount untidy] row*
//     row       flags |number| length (bytes | (count skipped bytes)* 0)
//
// The second form of a row is a patch: it has the runs of bytes that differ from the stored row. The pointer's column
// `sequence` counts the commands, so each is applied once and in order, however it was retried or delayed.

import { ByteReader, ByteWriter } from '../../core/engine/wire/bytes.ts';
import { newestBytesOf, type Statements, type StoredPart, writePart } from './page-parts.ts';
import { type Page, type PageRow, POINTER_TABLE } from './page-tables.ts';

/** The statement that adds the column `sequence` to the pointer. It must be committed before the first command. */
export const ADD_SEQUENCE = `ALTER TABLE ${POINTER_TABLE} ADD COLUMN sequence DEFAULT 0`;

/** The replies to a page command. Only `applied` may have changed anything. A command is `early` if its predecessor is missing. */
export const PageReply = { applied: 0, deposed: 1, early: 2 } as const;

export interface Position {
  readonly epoch: number;
  readonly sequence: number;
}

const STAGED = 1;
const LAST = 2;
const NEGATIVE = 1;
const PATCH = 2;
const WORD_BYTES = 4;
/** A shorter stretch of unchanged words does not end a run, so a patch is hardly ever larger than its row. */
const GAP_WORDS = 2;
const HELD_ROWS_MAX = 128;
const READ_POSITION = `SELECT epoch, sequence FROM ${POINTER_TABLE}`;
const ADVANCE = `UPDATE ${POINTER_TABLE} SET sequence = ?`;

const writer = new ByteWriter();

/**
 * Encodes one part of a batch as a page command.
 * @param storedBytesOf Returns the bytes of a row before this part, if they are known. Its number must occur only once.
 */
export function encodePageCommand(
  { epoch, sequence }: Position,
  { batch, pages, isStaged, end }: StoredPart,
  storedBytesOf: (number: number) => Uint8Array | undefined,
): Uint8Array {
  writer.reset();
  const flags = (isStaged ? STAGED : 0) | (end === null ? 0 : LAST);
  const columns = end === null ? [] : [end.format, end.pageSize, end.pageCount, end.untidy];
  for (const value of [epoch, sequence, batch, flags, ...columns]) writer.varint(value);
  for (const [number, bytes] of pages) {
    const stored = storedBytesOf(number);
    writer.u8((number < 0 ? NEGATIVE : 0) | (stored === undefined ? 0 : PATCH));
    writer.varint(Math.abs(number));
    writer.varint(bytes.length);
    if (stored === undefined) writer.raw(bytes);
    else writePatch(stored, bytes);
  }
  return writer.copy();
}

/** Applies one page command to the tables. Returns a PageReply. Throws if the command does not fit the tables. */
export function applyPageCommand(sql: Statements, command: Uint8Array): number {
  const commands = new PageCommands(sql);
  const reply = commands.apply(command);
  commands.store();
  return reply;
}

/**
 * Keeps the effects of whole batches of patches in memory, so that one write of a row serves many commands. They add no row,
 * so the tables and their row ids do not depend on the times of store().
 */
export class PageCommands {
  readonly #sql: Statements;
  readonly #rows = new Map<number, Omit<PageRow, 'number'>>();
  /** The last command, unless the tables have it. */
  #held: (Position & Pick<StoredPart, 'batch' | 'end'>) | null = null;

  constructor(sql: Statements) {
    this.#sql = sql;
  }

  /** As applyPageCommand(). Call store() before any other use of the tables. */
  apply(command: Uint8Array): number {
    const sql = this.#sql;
    const reader = new ByteReader(command);
    const epoch = reader.varint();
    const sequence = reader.varint();
    const stored = this.#held ?? sql.all<Position>(READ_POSITION)[0]!;
    if (epoch !== stored.epoch) return PageReply.deposed;
    if (sequence > stored.sequence + 1) return PageReply.early;
    if (sequence <= stored.sequence) return PageReply.applied;
    let patches = 0;
    const part = readPart(reader, number => {
      patches += 1;
      return this.#rows.get(number)?.bytes.slice() ?? newestBytesOf(sql, number);
    });
    const { batch, pages, isStaged, end } = part;
    const mayHold = !isStaged && end?.untidy === 0 && patches === pages.length;
    if (mayHold && this.#rows.size + patches <= HELD_ROWS_MAX) {
      for (const [number, bytes] of pages) this.#rows.set(number, { batch, bytes });
      this.#held = { epoch, sequence, batch, end };
    } else {
      this.store();
      writePart(sql, part);
      sql.run(ADVANCE, sequence);
    }
    return PageReply.applied;
  }

  store(): void {
    const sql = this.#sql;
    const held = this.#held;
    if (held === null) return;
    for (const [number, { batch, bytes }] of this.#rows)
      writePart(sql, { batch, pages: [[number, bytes]], isStaged: false, end: null });
    writePart(sql, { ...held, pages: [], isStaged: false });
    sql.run(ADVANCE, held.sequence);
    this.#rows.clear();
    this.#held = null;
  }
}

function readPart(
  reader: ByteReader,
  storedBytesOf: (number: number) => Uint8Array | undefined,
): StoredPart {
  const next = () => reader.varint();
  const batch = next();
  const flags = next();
  const end =
    flags & LAST ? { format: next(), pageSize: next(), pageCount: next(), untidy: next() } : null;
  const pages: Page[] = [];
  while (reader.remaining > 0) {
    const rowFlags = reader.u8();
    const number = rowFlags & NEGATIVE ? -next() : next();
    const length = next();
    if (rowFlags & PATCH) {
      const stored = storedBytesOf(number);
      if (stored === undefined) throw new Error(`the row ${number} of a patch is missing`);
      pages.push([number, readPatch(reader, resized(stored, length))]);
    } else pages.push([number, reader.raw(length)]);
  }
  return { batch, pages, isStaged: (flags & STAGED) !== 0, end };
}

function writePatch(stored: Uint8Array, bytes: Uint8Array): void {
  const words = Math.floor(Math.min(stored.length, bytes.length) / WORD_BYTES);
  const before = wordsOf(stored, words);
  const after = wordsOf(bytes, words);
  let done = 0;
  const writeRun = (from: number, to: number): void => {
    writer.varint(to - from);
    writer.varint(from - done);
    writer.raw(bytes.subarray(from, to));
    done = to;
  };
  for (let first = 0; first < words; first++) {
    if (before[first] === after[first]) continue;
    let last = first;
    for (let at = first + 1; at < words && at - last <= GAP_WORDS; at++)
      if (before[at] !== after[at]) last = at;
    writeRun(first * WORD_BYTES, (last + 1) * WORD_BYTES);
    first = last;
  }
  if (bytes.length > words * WORD_BYTES) writeRun(words * WORD_BYTES, bytes.length);
  writer.varint(0);
}

function readPatch(reader: ByteReader, bytes: Uint8Array): Uint8Array {
  for (let at = 0, count = reader.varint(); count > 0; count = reader.varint()) {
    at += reader.varint();
    bytes.set(reader.raw(count), at);
    at += count;
  }
  return bytes;
}

function resized(bytes: Uint8Array, length: number): Uint8Array {
  if (bytes.length === length) return bytes;
  const copy = new Uint8Array(length);
  copy.set(bytes.subarray(0, length));
  return copy;
}

function wordsOf(bytes: Uint8Array, count: number): Int32Array {
  const aligned = bytes.byteOffset % WORD_BYTES === 0 ? bytes : new Uint8Array(bytes);
  return new Int32Array(aligned.buffer, aligned.byteOffset, count);
}
