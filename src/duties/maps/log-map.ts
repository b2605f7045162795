// A map that the log keeps. It is in memory on every node, and goes into each snapshot.

import { onAbort, type Signal } from '../../base/abort.ts';
import type { CallOptions } from '../../base/call.ts';
import { invalid } from '../../base/check-options.ts';
import type { Give } from '../host.ts';
import { MapNews } from './map-news.ts';
import type { MapOrder, MapTable } from './map-table.ts';
import type { MapStore, Stored, StoredEntry } from './shared-map.ts';

interface LogMapParts extends Required<Pick<MapStore, 'clock' | 'encode' | 'warn'>> {
  readonly table: MapTable;
  readonly give: Give;
  read<R>(query: () => R, options: CallOptions): Promise<R>;
}

const encoder = new TextEncoder();
const decoder = new TextDecoder();

export function logMap(parts: LogMapParts, map: string): MapStore {
  const { table, give, read, clock, encode, warn } = parts;
  const write = (order: MapOrder, options: CallOptions) =>
    give<boolean>({ kind: 'map', order }, options);
  return {
    clock,
    encode,
    invalid,
    warn,
    get: (key, options) => read(() => storedOf(table.get(map, key)), options),
    entries: options => read(() => entriesOf(table.keys(map), table.texts(map)), options),
    write: (key, value, options) => write({ map, key, ...textOf(value) }, options),
    writeIf: (key, expected, value, options) =>
      write({ map, key, ...textOf(value), expected: textOf(expected).text ?? null }, options),
    watch: signal => watch(table, map, signal),
  };
}

async function* watch(
  table: MapTable,
  map: string,
  signal: Signal | undefined,
): AsyncIterable<StoredEntry> {
  const news = new MapNews(table, map);
  const forget = onAbort(signal, () => news.ended(null));
  try {
    for (let key = await news.next(); key !== null; key = await news.next()) {
      yield [key, storedOf(table.get(map, key))];
    }
  } finally {
    forget();
    news.close();
  }
}

function* entriesOf(keys: readonly string[], texts: readonly string[]): Iterable<StoredEntry> {
  for (const [i, key] of keys.entries()) yield [key, storedOf(texts[i])];
}

function textOf(value: Stored): { readonly text?: string } {
  return value === undefined ? {} : { text: decoder.decode(value) };
}

function storedOf(text: string | undefined): Stored {
  return text === undefined ? undefined : encoder.encode(text);
}
