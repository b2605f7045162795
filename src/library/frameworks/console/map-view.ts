// The shared maps in the console's form of keys and values. A value is shown as the JSON that the map stores.

import { createHash } from 'node:crypto';
import { jsonCodec } from '../../../core/base/json-codec.ts';
import { Pace } from '../../../core/base/pace.ts';
import type {
  Base64,
  ChangePage,
  KeyPage,
  KeyVersion,
  MapRow,
  Reads,
} from '../../../shared/console/api.ts';
import { VALUE_BYTES_MAX } from '../../../shared/console/arguments.ts';
import { ApiError } from '../../../shared/console/source.ts';
import type { AnyStateMachine } from '../../node/interfaces/state-machine.ts';
import type { KontikiNode } from '../../node/runtime/node.ts';
import { parseValue } from './map-value.ts';

const ROWS_MAX = 200;
const KEYS_PER_TURN = 20_000;
const CHANGES_KEPT = 1000;
const PREVIEW_BYTES = 200;

interface MapChange {
  readonly map: string;
  readonly key: string;
  readonly value: Base64 | null;
  /** The log index, which is the same on all nodes: a load balancer may send each request to another one. */
  readonly revision: number;
}

export class MapView {
  readonly #node: KontikiNode<AnyStateMachine>;
  #changes: MapChange[] = [];
  /** All changes after this index are kept. */
  #completeAfter: number;

  constructor(node: KontikiNode<AnyStateMachine>) {
    this.#node = node;
    this.#completeAfter = node.inspector.appliedIndex();
    node.inspector.maps.listen({ changed: (...change) => this.#record(...change), ended() {} });
  }

  list(): MapRow[] {
    const rows = this.#node.inspector.maps.sizes().map(([name, keys]) => ({ name, keys }));
    return rows.sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  /** A map is not sorted, so each page takes one pass over its keys. */
  async keys(args: Reads['keys']['args']): Promise<Omit<KeyPage, 'isStale'>> {
    const { maps, clock } = this.#node.inspector;
    const map = mapOf(args);
    const prefix = textOf(args.prefix);
    const after = args.after === undefined ? null : textOf(args.after);
    const pace = new Pace(clock, KEYS_PER_TURN);
    const page = new SmallestStrings(ROWS_MAX + 1);
    const folderEnd = (key: string) => (args.flat ? 0 : key.indexOf('/', prefix.length) + 1);
    for (const key of maps.keys(map)) {
      if (pace.isDue) await pace.turn();
      if (!key.startsWith(prefix)) continue;
      const entry = key.slice(0, folderEnd(key) || key.length);
      if (after === null || entry > after) page.add(entry);
    }
    const rows = page.sorted.slice(0, ROWS_MAX).map(entry => {
      const isFolder = folderEnd(entry) > 0;
      const valueBytes = isFolder ? null : Buffer.byteLength(maps.get(map, entry) ?? '');
      return { key: base64Of(entry), isFolder, valueBytes };
    });
    return { rows, next: page.sorted.length > ROWS_MAX ? rows.at(-1)!.key : null };
  }

  current(args: Reads['key']['args']): KeyVersion | null {
    const text = this.#node.inspector.maps.get(mapOf(args), textOf(args.key));
    if (text === undefined) return null;
    const bytes = Buffer.from(text);
    const value = bytes.subarray(0, VALUE_BYTES_MAX).toString('base64');
    return { value, valueBytes: bytes.length, tag: tagOf(text) };
  }

  changes(args: Reads['changes']['args']): ChangePage {
    const map = mapOf(args);
    const prefix = textOf(args.prefix);
    const applied = this.#node.inspector.appliedIndex();
    // The cursor advances without changes too. Otherwise an instance that has started since would report a gap.
    const newest = Math.max(applied, this.#changes.at(-1)?.revision ?? 0);
    const { cursor = newest } = args;
    const found = this.#changes.filter(
      change => change.revision > cursor && change.map === map && change.key.startsWith(prefix),
    );
    return {
      rows: found
        .slice(-ROWS_MAX)
        .map(({ key, value, revision }) => ({ key: base64Of(key), value, revision })),
      cursor: Math.max(cursor, newest),
      hasGap: cursor < this.#completeAfter || found.length > ROWS_MAX,
    };
  }

  /** Sets the key, or deletes it if `value` is null, provided that it still has the tag. */
  async replace(
    args: Reads['key']['args'] & { readonly tag: string | null },
    value: Base64 | null,
  ): Promise<object> {
    const map = mapOf(args);
    const key = textOf(args.key);
    const wanted = value === null ? undefined : parseValue(textOf(value));
    const text = await this.#node.read(() => this.#node.inspector.maps.get(map, key));
    const isUnchanged = (text === undefined ? null : tagOf(text)) === args.tag;
    const expected = jsonCodec.decode(Buffer.from(text ?? ''));
    if (isUnchanged && (await this.#node.map(map).compareAndSet(key, expected, wanted))) return {};
    throw new ApiError('CONFLICT', 'The key has changed since it was read.');
  }

  #record(map: string | null, key: string, revision: number): void {
    if (map === null) {
      this.#changes = [];
      this.#completeAfter = revision;
      return;
    }
    const text = this.#node.inspector.maps.get(map, key)?.slice(0, PREVIEW_BYTES);
    const value =
      text === undefined ? null : Buffer.from(text).toString('base64', 0, PREVIEW_BYTES);
    if (this.#changes.push({ map, key, value, revision }) < 2 * CHANGES_KEPT) return;
    this.#completeAfter = this.#changes.splice(0, CHANGES_KEPT).at(-1)!.revision;
  }
}

/** Keeps the smallest distinct strings of those that are added. */
class SmallestStrings {
  readonly sorted: string[] = [];
  readonly #countMax: number;

  constructor(countMax: number) {
    this.#countMax = countMax;
  }

  add(text: string): void {
    const { sorted } = this;
    if (sorted.length === this.#countMax && text >= sorted.at(-1)!) return;
    const at = sorted.findLastIndex(other => other <= text);
    if (sorted[at] === text) return;
    sorted.splice(at + 1, 0, text);
    if (sorted.length > this.#countMax) sorted.pop();
  }
}

function mapOf({ map }: { readonly map?: string }): string {
  if (map) return map;
  throw new ApiError('BAD_REQUEST', 'map must be the name of a map.');
}

function textOf(base64: Base64): string {
  const text = Buffer.from(base64, 'base64').toString();
  if (base64Of(text) === base64) return text;
  throw new ApiError('BAD_REQUEST', 'The keys and values of a map must be UTF-8 text.');
}

function base64Of(text: string): Base64 {
  return Buffer.from(text).toString('base64');
}

function tagOf(text: string): string {
  return createHash('sha256').update(text).digest('base64url');
}
