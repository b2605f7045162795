import { prefixRange } from '../operations.ts';
import { bufferOf } from './wire.ts';

export type Key = string | Buffer;
export type Rangable = Range | Key | { start: Key; end: Key } | { prefix: Key };

/** The keys from `start` (inclusive) to `end` (exclusive). In a request, a range without an end is a single key. */
export class Range {
  readonly start: Buffer;
  readonly end: Buffer;

  constructor(start: Key, end: Key = '') {
    this.start = bufferOf(start);
    this.end = bufferOf(end);
  }

  static prefix(prefix: Key): Range {
    const { key, rangeEnd } = prefixRange(prefix);
    return new Range(bufferOf(key), bufferOf(rangeEnd));
  }

  static from(keys: Rangable): Range {
    if (typeof keys === 'string' || Buffer.isBuffer(keys)) return new Range(keys);
    return 'prefix' in keys ? Range.prefix(keys.prefix) : new Range(keys.start, keys.end);
  }

  includes(key: Key): boolean {
    const bytes = bufferOf(key);
    return bytes.compare(this.start) >= 0 && !endsBy(this, bytes);
  }

  /** Returns -1 if this whole range is before the other, 1 if it is after it, and 0 if they overlap. */
  compare(other: Range): number {
    return endsBy(this, other.start) ? -1 : Number(endsBy(other, this.start));
  }
}

function endsBy({ end }: Range, key: Buffer): boolean {
  const isOpen = end.length === 0 || (end.length === 1 && end[0] === 0);
  return !isOpen && end.compare(key) <= 0;
}
