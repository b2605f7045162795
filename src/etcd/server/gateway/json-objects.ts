// Splits a request body into consecutive JSON objects, and limits the size of each before it is parsed.

import { Status, StatusError } from '../../grpc/status.ts';
import { badRequest } from './from-json.ts';

const DEPTH_MAX = 256;
/** Parsing this many values takes a few milliseconds. */
const VALUES_MAX = 100_000;
const BYTE_ORDER_MARK = [0xef, 0xbb, 0xbf];
const [QUOTE, BACKSLASH, COMMA, SPACE, OPEN, CLOSE, OPEN_LIST, CLOSE_LIST] =
  Buffer.from('"\\, {}[]');

export class JsonObjects {
  /** The size of the incomplete object so far. */
  bytes = 0;
  readonly #bytesMax: number;
  #buffer = Buffer.alloc(0);
  #expectedMark: readonly number[] = BYTE_ORDER_MARK;
  #depth = 0;
  #values = 0;
  #place: 'outside' | 'string' | 'escape' = 'outside';

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** The objects that end in this chunk. Throws a StatusError. */
  *take(chunk: Uint8Array): Generator<string, void> {
    let start = this.#skipMark(chunk);
    for (let at = start; at < chunk.length; at++) {
      if (!this.#isLast(chunk[at]!)) continue;
      this.#keep(chunk.subarray(start, at + 1));
      const text = this.#buffer.toString('utf8', 0, this.bytes);
      start = at + 1;
      this.bytes = 0;
      this.#values = 0;
      this.#buffer = Buffer.alloc(0);
      yield text;
    }
    if (this.#depth > 0) this.#keep(chunk.subarray(start));
  }

  /** Returns how many bytes of the chunk belong to a byte-order mark at the start of the body. */
  #skipMark(chunk: Uint8Array): number {
    let at = 0;
    while (at < chunk.length && chunk[at] === this.#expectedMark[at]) at += 1;
    this.#expectedMark = at < chunk.length ? [] : this.#expectedMark.slice(at);
    return at;
  }

  #keep(part: Uint8Array): void {
    const bytes = this.bytes + part.length;
    if (bytes > this.#bytesMax || this.#values > VALUES_MAX) {
      const text = `kontiki: a request in JSON has at most ${this.#bytesMax} bytes and ${VALUES_MAX} values`;
      throw new StatusError(Status.RESOURCE_EXHAUSTED, text);
    }
    if (bytes > this.#buffer.length)
      this.#buffer = Buffer.concat([this.#buffer], bytes + this.bytes);
    this.#buffer.set(part, this.bytes);
    this.bytes = bytes;
  }

  #isLast(byte: number): boolean {
    if (this.#place === 'outside') return this.#isLastOutside(byte);
    if (this.#place === 'escape') this.#place = 'string';
    else if (byte === BACKSLASH) this.#place = 'escape';
    else if (byte === QUOTE) this.#place = 'outside';
    return false;
  }

  #isLastOutside(byte: number): boolean {
    if (this.#depth === 0 && byte !== OPEN && byte > SPACE!)
      throw badRequest('the body is not a JSON object');
    const opens = byte === OPEN || byte === OPEN_LIST;
    if (opens && ++this.#depth > DEPTH_MAX) throw badRequest('the body is nested too deeply');
    if (opens || byte === COMMA) this.#values += 1;
    if (byte === QUOTE) this.#place = 'string';
    return (byte === CLOSE || byte === CLOSE_LIST) && --this.#depth === 0;
  }
}
