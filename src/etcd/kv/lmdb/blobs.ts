// Changes in LMDB's physical form, and their encoding as blobs in the undo journal.
//
//     table(1)  keyLength(4) key  valueLength(4) value      a removal has the length 0xffffffff
//
// A group of changes that is too large for the memory is written in parts, before its end is known.
// Each part's transaction also writes to the journal what was there before. The end of the group makes
// the journal void; a start that finds one that is not puts everything back, the last blob first.

import { TABLE_COUNT, Table } from '../backend/backend.ts';
import type { Overlay } from '../backend/overlay.ts';
import { EMPTY } from '../bytes.ts';
import { physicalKey, physicalValue } from './keys.ts';

const HEAD_BYTES = 9;
const REMOVED = 0xffff_ffff;
/** Changes are added to a blob until it has at least this size. */
const BLOB_BYTES = 64 * 1024;

export interface PhysicalChange {
  table: number;
  key: Uint8Array;
  /** Null for a removal. */
  value: Uint8Array | null;
}

/** An iterator over changes. After next() returns true, the fields hold the current change. */
export interface Changes extends Readonly<PhysicalChange> {
  next(): boolean;
}

/** Iterates over an overlay without allocating an object per change. The overlay must not change meanwhile. */
export class ChangeWalk implements Changes {
  table = -1;
  key = EMPTY;
  value: Uint8Array | null = null;
  readonly #changes: Overlay;
  #cursor: ReturnType<Overlay['cursor']> | null = null;

  constructor(changes: Overlay) {
    this.#changes = changes;
  }

  /** Whether the change is known to overwrite or remove a record. Only LIVE keeps track of that. */
  get hasOldRecord(): boolean {
    return this.table === Table.LIVE && !this.#cursor!.isFresh;
  }

  next(): boolean {
    while (this.#cursor?.next() !== true) {
      this.table++;
      if (this.table >= TABLE_COUNT) return false;
      this.#cursor = this.#changes.cursor(this.table as 0, EMPTY, null);
    }
    const { key, value } = this.#cursor;
    this.key = physicalKey(key);
    this.value = value === null ? null : physicalValue(key, value);
    return true;
  }
}

/** Gathers changes into blobs. */
export class BlobWriter {
  #changes: PhysicalChange[] = [];
  #bytes = 0;

  get isFull(): boolean {
    return this.#bytes >= BLOB_BYTES;
  }

  add(table: number, key: Uint8Array, value: Uint8Array | null): void {
    this.#changes.push({ table, key, value });
    this.#bytes += HEAD_BYTES + key.length + (value?.length ?? 0);
  }

  /** Returns a blob of the changes added since the last call, or null if there are none. */
  take(): Uint8Array | null {
    const changes = this.#changes;
    if (changes.length === 0) return null;
    const blob = encodeBlob(changes, this.#bytes);
    this.#changes = [];
    this.#bytes = 0;
    return blob;
  }
}

function encodeBlob(changes: readonly PhysicalChange[], size: number): Uint8Array {
  const blob = new Uint8Array(size);
  const view = new DataView(blob.buffer);
  let at = 0;
  for (const { table, key, value } of changes) {
    view.setUint8(at, table);
    view.setUint32(at + 1, key.length);
    blob.set(key, at + 5);
    at += 5 + key.length;
    view.setUint32(at, value?.length ?? REMOVED);
    if (value !== null) blob.set(value, at + 4);
    at += 4 + (value?.length ?? 0);
  }
  return blob;
}

export function readBlob(blob: Uint8Array, take: (change: PhysicalChange) => void): void {
  const view = new DataView(blob.buffer, blob.byteOffset, blob.byteLength);
  const part = (at: number, length: number) => blob.slice(at, at + length);
  for (let at = 0; at < blob.length;) {
    const table = view.getUint8(at);
    const keyLength = view.getUint32(at + 1);
    const key = part(at + 5, keyLength);
    at += 5 + keyLength;
    const length = view.getUint32(at);
    at += 4;
    take({ table, key, value: length === REMOVED ? null : part(at, length) });
    if (length !== REMOVED) at += length;
  }
}
