// Answers the map queries of clients on a member. For watches it remembers which keys have changed last. It keeps nothing
// for a single client: a watch whose cursor is too old, or from another member, gets the whole map.

import { jsonCodec } from '../../../core/base/json-codec.ts';
import type { MapQuery } from '../../../core/replica/replica.ts';
import type { MapTable } from '../../../shared/coordination/maps/map-table.ts';
import type { MapAnswer } from '../../node/calls/remote-map.ts';
import { GUEST_MESSAGE_BYTES_MAX } from '../guests/messages.ts';

const CHANGES_MAX = 8192;

export class MapReader {
  readonly #table: MapTable;
  readonly #name: string;
  #changes: { readonly map: string; readonly key: string }[] = [];
  /** The position of the first of those changes. */
  #first = 0;
  #stopListening: (() => void) | null = null;

  constructor(table: MapTable, name: string) {
    this.#table = table;
    this.#name = name;
  }

  /** Returns an encoded MapAnswer, or null if that is too large for a message. */
  read({ map, key, after }: MapQuery): Uint8Array | null {
    const some = key === undefined ? this.#changedKeys(map, after) : [key];
    const keys = some ?? this.#table.keys(map);
    const entries = keys.map(one => [one, this.#table.get(map, one) ?? null] as const);
    const length = entries.reduce((sum, [one, text]) => sum + one.length + (text?.length ?? 0), 0);
    if (length > GUEST_MESSAGE_BYTES_MAX) return null;
    const cursor = `${this.#name}@${this.#first + this.#changes.length}`;
    const bytes = jsonCodec.encode({ entries, isWhole: some === null, cursor } satisfies MapAnswer);
    return bytes.length > GUEST_MESSAGE_BYTES_MAX ? null : bytes;
  }

  release(): void {
    if (this.#stopListening === null) return;
    this.#stopListening();
    this.#stopListening = null;
    this.#invalidateCursors();
  }

  /** Null if the changes after the cursor are not known. */
  #changedKeys(map: string, cursor: string | undefined): string[] | null {
    if (cursor === undefined) return null;
    this.#stopListening ??= this.#table.listen({
      changed: (name, key) => this.#record(name, key),
      ended() {},
    });
    const [name, position] = cursor.split('@');
    const seen = Number(position) - this.#first;
    if (name !== this.#name || !(seen >= 0)) return null;
    return [...new Set(this.#changes.slice(seen).flatMap(one => (one.map === map ? one.key : [])))];
  }

  #record(map: string | null, key: string): void {
    if (map === null) return this.#invalidateCursors();
    if (this.#changes.push({ map, key }) > CHANGES_MAX)
      this.#first += this.#changes.splice(0, CHANGES_MAX / 2).length;
  }

  #invalidateCursors(): void {
    this.#first += this.#changes.length + 1;
    this.#changes = [];
  }
}
