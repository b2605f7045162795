// A repeated protobuf field, encoded into pooled pages while its items are read. Each item is copied once, and a
// response of any size needs no buffer of its own.

import { BufferPool } from '../../grpc/buffer-pool.ts';

const PAGE_BYTES = 16 * 1024;
/** A tag and a length. */
const HEAD_BYTES_MAX = 6;
const LENGTH_DELIMITED = 2;
const NO_PAGE: Uint8Array = new Uint8Array(0);

const pool = new BufferPool(PAGE_BYTES, 256);

export class PagedList {
  readonly #tag: number;
  #pages: Uint8Array[] = [];
  /** The written parts of all pages but the last. */
  #pieces: Uint8Array[] = [];
  #page = NO_PAGE;
  #at = 0;

  /** `field` is below 16, so that its tag is one byte. */
  constructor(field: number) {
    this.#tag = (field << 3) | LENGTH_DELIMITED;
  }

  get isEmpty(): boolean {
    return this.#pages.length === 0;
  }

  /** Appends a copy of an encoded message. */
  add(item: Uint8Array): void {
    if (this.#page.length - this.#at < HEAD_BYTES_MAX) this.#nextPage();
    const page = this.#page;
    let at = this.#at;
    page[at++] = this.#tag;
    let length = item.length;
    for (; length >= 0x80; length >>>= 7) page[at++] = length | 0x80;
    page[at++] = length;
    if (item.length > page.length - at) return this.#split(item, at);
    page.set(item, at);
    this.#at = at + item.length;
  }

  /** Appends a copy of items that have their tags and lengths. */
  addEncoded(items: Uint8Array): void {
    if (items.length === 0) return;
    if (this.#page === NO_PAGE) this.#nextPage();
    this.#split(items, this.#at);
  }

  /** The encoded field, valid until release(). */
  pieces(): Uint8Array[] {
    return [...this.#pieces, this.#page.subarray(0, this.#at)];
  }

  /** Empties the list, and lets other lists overwrite its pages. */
  release(): void {
    for (const page of this.#pages) pool.give(page);
    this.#pages = [];
    this.#pieces = [];
    this.#page = NO_PAGE;
    this.#at = 0;
  }

  #split(item: Uint8Array, at: number): void {
    this.#at = at;
    for (let from = 0; from < item.length;) {
      if (this.#at === PAGE_BYTES) this.#nextPage();
      const part = item.subarray(from, from + PAGE_BYTES - this.#at);
      this.#page.set(part, this.#at);
      this.#at += part.length;
      from += part.length;
    }
  }

  #nextPage(): void {
    if (this.#at > 0) this.#pieces.push(this.#page.subarray(0, this.#at));
    this.#page = pool.take();
    this.#pages.push(this.#page);
    this.#at = 0;
  }
}
