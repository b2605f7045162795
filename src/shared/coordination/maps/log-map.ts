// The storage backend of a shared map on embedded nodes. The map is in memory on every node, and in each snapshot.

import { onAbort, type Signal } from '../../../core/base/abort.ts';
import type { CallOptions } from '../../../core/base/call.ts';
import { invalid } from '../../../core/base/check-options.ts';
import { pause } from '../../../core/base/clock.ts';
import type { Propose } from '../host.ts';
import { MapChangeTracker } from './map-change-tracker.ts';
import type { MapCommand, MapTable } from './map-table.ts';
import type { MapStore, Stored, StoredEntry } from './shared-map.ts';

interface LogMapParts extends Pick<MapStore<string>, 'clock' | 'encode'> {
  readonly table: MapTable;
  readonly propose: Propose;
  read<R>(query: () => R, options: CallOptions): Promise<R>;
  /** Whether the table may still show outdated values, as on an instance that is fetching the state. */
  isFetching(): boolean;
}

const RETRY_MS = 50;
const encoder = new TextEncoder();

export function logMap(parts: LogMapParts, map: string): MapStore<string> {
  const { table, propose, read, clock, encode } = parts;
  const write = (order: MapCommand, options: CallOptions) =>
    propose<boolean>({ kind: 'map', order }, options);
  return {
    clock,
    encode,
    invalid,
    get: (key, options) => read(() => storedOf(table.get(map, key)), options),
    entries: options => read(() => entriesOf(table.keys(map), table.texts(map)), options),
    write: (key, text, options) => write(commandOf(map, key, text), options),
    writeIf: (key, expected, text, options) =>
      write({ ...commandOf(map, key, text), expected: expected ?? null }, options),
    watch: signal => watch(parts, map, signal),
  };
}

async function* watch(
  parts: LogMapParts,
  map: string,
  signal: Signal | undefined,
): AsyncIterable<StoredEntry> {
  const { table, isFetching } = parts;
  if (isFetching()) await waitUntilFetched(parts, signal);
  const changes = new MapChangeTracker(table, map);
  const forget = onAbort(signal, () => changes.ended(null));
  try {
    while (await changes.waitForChange()) {
      const key = isFetching() ? await waitUntilFetched(parts, signal) : changes.take();
      if (key !== undefined) yield [key, storedOf(table.get(map, key))];
    }
  } finally {
    forget();
    changes.close();
  }
}

/** Waits until the instance has fetched the current state. A watch has no timeout, so failed reads are retried. */
async function waitUntilFetched(
  { read, clock, isFetching }: LogMapParts,
  signal: Signal | undefined,
): Promise<undefined> {
  while (isFetching() && !signal?.aborted)
    await read(() => null, signal ? { signal } : {}).catch(() => pause(clock, RETRY_MS));
}

function* entriesOf(keys: readonly string[], texts: readonly string[]): Iterable<StoredEntry> {
  for (const [i, key] of keys.entries()) yield [key, storedOf(texts[i])];
}

function commandOf(map: string, key: string, text: string | undefined): MapCommand {
  return text === undefined ? { map, key } : { map, key, text };
}

function storedOf(text: string | undefined): Stored {
  return text === undefined ? undefined : encoder.encode(text);
}
