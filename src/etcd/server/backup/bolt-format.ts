// The layout of a bbolt database, which etcd's snapshot file is. All numbers are little-endian.
//
//     page     id(8) type(2) count(2) extraPages(4), then `count` elements, then their keys and values
//     leaf     flags(4) offset(4) keyLength(4) valueLength(4)         offsets count from the element
//     branch   offset(4) keyLength(4) child(8)
//     meta     magic(4) version(4) pageBytes(4) flags(4) root(8) 0(8) freelist(8) pages(8) txid(8) checksum(8)
//     bucket   root(8) sequence(8); with root 0 a leaf page follows in place

import { viewOf } from '../../../core/base/bytes.ts';

export const PageType = { BRANCH: 1, LEAF: 2, META: 4, FREELIST: 16 } as const;
export const HEADER_BYTES = 16;
export const ELEMENT_BYTES = 16;
export const BUCKET_BYTES = 16;
export const BUCKET_FLAG = 1;
export const META_BYTES = 64;
/** The number of the freelist's page. Pages 0 and 1 are the two copies of the meta. */
export const FREELIST_PAGE = 2;
/** The SHA-256 of the database, which follows it in a snapshot. */
export const CHECKSUM_BYTES = 32;

const MAGIC = 0xed0cdaed;
const VERSION = 2;
const CHECKED_BYTES = 56;

export interface BoltEntry {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

export interface Meta {
  readonly pageBytes: number;
  /** The page of the tree that lists the buckets. */
  readonly root: number;
  readonly pages: number;
  /** The transaction id. Of two valid meta pages, the one with the higher id is current. */
  readonly txid: number;
}

/** A file that can't be used as a snapshot. The message is a predicate, to be printed after the file's name. */
export class SnapshotError extends Error {
  override readonly name = 'SnapshotError';
}

export function damaged(why: string): SnapshotError {
  return new SnapshotError(`is damaged: ${why}`);
}

export function encodeMeta({ pageBytes, root, pages, txid }: Meta): Uint8Array {
  const bytes = new Uint8Array(META_BYTES);
  const view = viewOf(bytes);
  view.setUint32(0, MAGIC, true);
  view.setUint32(4, VERSION, true);
  view.setUint32(8, pageBytes, true);
  writeNumber(bytes, root, 16);
  writeNumber(bytes, FREELIST_PAGE, 32);
  writeNumber(bytes, pages, 40);
  writeNumber(bytes, txid, 48);
  view.setBigUint64(CHECKED_BYTES, fnv1a(bytes.subarray(0, CHECKED_BYTES)), true);
  return bytes;
}

/** Decodes a meta page; null if it is not valid. */
export function decodeMeta(bytes: Uint8Array): Meta | null {
  const view = viewOf(bytes);
  if (view.getUint32(0, true) !== MAGIC || view.getUint32(4, true) !== VERSION) return null;
  if (view.getBigUint64(CHECKED_BYTES, true) !== fnv1a(bytes.subarray(0, CHECKED_BYTES)))
    return null;
  return {
    pageBytes: view.getUint32(8, true),
    root: readNumber(bytes, 16),
    pages: readNumber(bytes, 40),
    txid: readNumber(bytes, 48),
  };
}

export function readNumber(bytes: Uint8Array, at: number): number {
  return Number(viewOf(bytes).getBigUint64(at, true));
}

export function writeNumber(bytes: Uint8Array, value: number, at: number): void {
  viewOf(bytes).setBigUint64(at, BigInt(value), true);
}

function fnv1a(bytes: Uint8Array): bigint {
  let hash = 0xcbf29ce484222325n;
  for (const byte of bytes) hash = BigInt.asUintN(64, (hash ^ BigInt(byte)) * 0x100000001b3n);
  return hash;
}
