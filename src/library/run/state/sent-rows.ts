// A bounded cache of the rows that an epoch has written last, so that their next change can be sent as a patch.

import type { Page } from '../../run-format/page-tables.ts';

const BYTES_MAX = 8 * 1024 * 1024;
/** The memory of a row beside its bytes. */
const ROW_BYTES = 256;

export class SentRows {
  /** The oldest first. */
  readonly #rows = new Map<number, Uint8Array>();
  #bytes = 0;

  get(number: number): Uint8Array | undefined {
    return this.#rows.get(number);
  }

  /** Copies the bytes, because their source may reuse its buffer. */
  add(pages: readonly Page[]): void {
    for (const [number, bytes] of pages) {
      const known = this.#rows.get(number);
      const copy = known?.length === bytes.length ? known : new Uint8Array(bytes.length);
      copy.set(bytes);
      this.#delete(number);
      this.#rows.set(number, copy);
      this.#bytes += ROW_BYTES + copy.length;
    }
    while (this.#bytes > BYTES_MAX) this.#delete(this.#rows.keys().next().value!);
  }

  clear(): void {
    this.#rows.clear();
    this.#bytes = 0;
  }

  #delete(number: number): void {
    const bytes = this.#rows.get(number);
    if (bytes !== undefined) this.#bytes -= ROW_BYTES + bytes.length;
    this.#rows.delete(number);
  }
}
