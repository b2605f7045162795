// The records that a node stores in a durable state machine, and their format. Encoding the tables of locks, maps,
// schedules and keys for each batch would be too slow, so the records hold an image of them and the changes since:
//
//     applied            JSON: { format, index, term, lastChange }
//     version            the record of state-version.ts, if there is one
//     image              JSON: { index, pieces }, if there is an image
//     image/INDEX/N      piece N of the image at that index (machine-image.ts, with named values only)
//     changes/INDEX      the changes of the batch that ends at that index, each a tag and its fields (changes.ts)
//
// Other records under `image/`, and changes up to the image's index, are left over and get deleted.

import { KontikiError } from '../../../core/base/errors.ts';
import { jsonCodec } from '../../../core/base/json-codec.ts';
import { newerData } from '../../../core/base/newer-data.ts';
import { type LogId, type LogIndex, ORIGIN } from '../../../core/engine/raft/types.ts';
import { DAMAGE_ADVICE } from '../../../core/engine/storage/log-store.ts';
import type { RecordChanges } from '../interfaces/durable-state-machine.ts';

const FORMAT = 1;
const APPLIED = 'applied';
const VERSION = 'version';
const IMAGE = 'image';
const CHANGES = 'changes/';

export interface RecordLimits {
  /** A new image is due when the changes are larger than this, and than the last image. */
  readonly changesBytesMin: number;
  /** One commit takes about this much of a new image and of the deletions after it. */
  readonly queuedBytesPerCommit: number;
}

const LIMITS: RecordLimits = { changesBytesMin: 1024 * 1024, queuedBytesPerCommit: 256 * 1024 };
/** The cost of a record beyond its value, so that many small ones count too. */
const RECORD_BYTES = 100;
const DELETION_BYTES = 2048;

export interface Position {
  readonly last: LogId;
  /** See NodeTables.lastChangeIndex. */
  readonly lastChange: LogIndex | null;
}

export interface StoredRecords extends Position {
  readonly version: Uint8Array | undefined;
  readonly imageIndex: LogIndex;
  /** Empty if there is no image yet. */
  readonly image: readonly Uint8Array[];
  /** The batches after the image, in order. */
  readonly changes: readonly (readonly [index: LogIndex, bytes: Uint8Array])[];
  readonly leftOver: readonly string[];
}

export function parseRecords(records: ReadonlyMap<string, Uint8Array>): StoredRecords {
  const position = positionIn(records);
  const { index: imageIndex = 0, pieces = 0 } = fieldsOf(records, IMAGE);
  const names = Array.from({ length: pieces }, (_, n) => pieceName(imageIndex, n));
  const missing = names.find(name => !records.has(name));
  if (missing !== undefined) throw damagedRecordsError(`${missing} is missing`);
  const changes = [...records]
    .filter(([name]) => name.startsWith(CHANGES))
    .map(([name, bytes]) => [Number(name.slice(CHANGES.length)), bytes] as const)
    .filter(([index]) => index > imageIndex)
    .sort(([a], [b]) => a - b);
  const used = new Set([APPLIED, VERSION, IMAGE, ...names]);
  for (const [index] of changes) used.add(CHANGES + index);
  return {
    ...position,
    version: records.get(VERSION),
    imageIndex,
    image: names.map(name => records.get(name)!),
    changes,
    leftOver: [...records.keys()].filter(name => !used.has(name)),
  };
}

function positionIn(records: ReadonlyMap<string, Uint8Array>): Position {
  if (records.size === 0) return { last: ORIGIN, lastChange: 0 };
  const { format, index, term, lastChange } = fieldsOf(records, APPLIED);
  if (format !== undefined && format > FORMAT) {
    const why = `its records have format ${format}, and this release reads up to ${FORMAT}`;
    const text = newerData("the state machine's data", why);
    throw new KontikiError('STORAGE_VERSION', 'not-applied', `${text}.`);
  }
  if (index === undefined || term === undefined) throw damagedRecordsError(`${APPLIED} is missing`);
  return { last: { index, term }, lastChange: lastChange ?? null };
}

function fieldsOf(records: ReadonlyMap<string, Uint8Array>, name: string): Record<string, number> {
  const bytes = records.get(name);
  try {
    return bytes === undefined ? {} : { ...(jsonCodec.decode(bytes) as object) };
  } catch {
    throw damagedRecordsError(`${name} can't be decoded`);
  }
}

export function damagedRecordsError(why: string): KontikiError {
  const text = `the node's records in the state machine are damaged: ${why}. ${DAMAGE_ADVICE}.`;
  return new KontikiError('STORAGE_CORRUPT', 'not-applied', text);
}

/** All records of a state that comes from a snapshot. */
export function recordsOfImage(
  position: Position,
  version: Uint8Array | null,
  image: readonly Uint8Array[],
): Map<string, Uint8Array> {
  const records = new Map(imageRecords(position.last.index, image));
  if (version !== null) records.set(VERSION, version);
  return records.set(APPLIED, encodePosition(position));
}

/** The record that names the image comes last, so it is stored only when all pieces are. */
function imageRecords(index: LogIndex, image: readonly Uint8Array[]): [string, Uint8Array][] {
  const pieces = image.map((piece, n): [string, Uint8Array] => [pieceName(index, n), piece]);
  return [...pieces, [IMAGE, jsonCodec.encode({ index, pieces: image.length })]];
}

function pieceName(index: LogIndex, n: number): string {
  return `${IMAGE}/${index}/${n}`;
}

function encodePosition({ last: { index, term }, lastChange }: Position): Uint8Array {
  return jsonCodec.encode({ format: FORMAT, index, term, lastChange });
}

/** Decides which records each commit writes and deletes. */
export class RecordWriter {
  readonly #limits: RecordLimits;
  /** Writes and deletions that need not be atomic with a batch, but must keep their order. The next one is last. */
  #queue: [string, Uint8Array | null][];
  /** The records that the next image makes obsolete. */
  #replaced: string[];
  #imageBytes: number;
  #changesBytes: number;
  #isEncoding = false;

  constructor(stored: StoredRecords, version: Uint8Array | null, limits = LIMITS) {
    this.#limits = limits;
    this.#queue = [...stored.leftOver.map(deletion), [VERSION, version]];
    this.#replaced = [
      ...stored.image.map((_, n) => pieceName(stored.imageIndex, n)),
      ...stored.changes.map(([index]) => CHANGES + index),
    ];
    this.#imageBytes = bytesOf(stored.image);
    this.#changesBytes = bytesOf(stored.changes.map(([, bytes]) => bytes));
  }

  get isImageDue(): boolean {
    const isLarge = this.#changesBytes > Math.max(this.#limits.changesBytesMin, this.#imageBytes);
    return isLarge && !this.#isEncoding && this.#queue.length === 0;
  }

  /** The records for the commit of a batch. */
  next(position: Position, changes: Uint8Array | null): RecordChanges {
    const records = new Map<string, Uint8Array | null>();
    for (let bytes = 0; bytes < this.#limits.queuedBytesPerCommit && this.#queue.length > 0;) {
      const [name, value] = this.#queue.pop()!;
      records.set(name, value);
      bytes += value?.length ?? DELETION_BYTES;
    }
    if (changes !== null) {
      const name = CHANGES + position.last.index;
      records.set(name, changes);
      this.#replaced.push(name);
      this.#changesBytes += changes.length + RECORD_BYTES;
    }
    return records.set(APPLIED, encodePosition(position));
  }

  /** Begins an image of the last commit. Later commits store the pieces that the returned function gets. */
  beginImage(index: LogIndex): (image: readonly Uint8Array[]) => void {
    const obsolete = this.#replaced;
    this.#replaced = [];
    this.#changesBytes = 0;
    this.#isEncoding = true;
    return image => {
      this.#queue = [...imageRecords(index, image), ...obsolete.map(deletion)].reverse();
      this.#replaced = [...image.map((_, n) => pieceName(index, n)), ...this.#replaced];
      this.#imageBytes = bytesOf(image);
      this.#isEncoding = false;
    };
  }
}

function deletion(name: string): [string, null] {
  return [name, null];
}

function bytesOf(records: readonly Uint8Array[]): number {
  return records.reduce((sum, { length }) => sum + length + RECORD_BYTES, 0);
}
