// The reads and watches of a shared map on a client, which has no copy of the maps and asks the leader.

import { onAbort, type Signal } from '../../../core/base/abort.ts';
import { type CallOptions, call } from '../../../core/base/call.ts';
import type { Clock, Timer } from '../../../core/base/clock.ts';
import { KontikiError, TRANSIENT_CODES } from '../../../core/base/errors.ts';
import { jsonCodec } from '../../../core/base/json-codec.ts';
import type { ClientReplica, MapQuery } from '../../../core/replica/replica.ts';
import { MapChangeTracker } from '../../../shared/coordination/maps/map-change-tracker.ts';
import { MapTable } from '../../../shared/coordination/maps/map-table.ts';
import type {
  MapStore,
  Stored,
  StoredEntry,
} from '../../../shared/coordination/maps/shared-map.ts';

export interface MapAnswer {
  /** The encoded values; null for a key that does not exist. */
  readonly entries: readonly (readonly [key: string, text: string | null])[];
  /** The map has no other keys. */
  readonly isWhole: boolean;
  readonly cursor: string;
}

interface RemoteMapParts extends Readonly<ClientReplica['client']> {
  readonly clock: Clock;
  /** The node's own table. It stays empty, and reports the end of the node. */
  readonly table: MapTable;
}

const POLL_MS = 200;
const encoder = new TextEncoder();

export function withRemoteReads(store: MapStore, parts: RemoteMapParts, map: string): MapStore {
  return {
    ...store,
    get: async (key, options) =>
      storedOf((await read(parts, { map, key }, options)).entries[0]?.[1]),
    entries: async options =>
      (await read(parts, { map }, options)).entries.map(
        ([key, text]): StoredEntry => [key, storedOf(text)],
      ),
    watch: signal => watch(parts, map, signal),
  };
}

async function read(
  parts: RemoteMapParts,
  query: MapQuery,
  options: CallOptions,
): Promise<MapAnswer> {
  const bytes = await call<Uint8Array>(options, 'not-applied', sink =>
    parts.readMap(query, sink, options.timeoutMs),
  );
  return jsonCodec.decode(bytes) as MapAnswer;
}

async function* watch(
  parts: RemoteMapParts,
  map: string,
  signal: Signal | undefined,
): AsyncIterable<StoredEntry> {
  const copy = new MapTable();
  const changes = new MapChangeTracker(copy, map);
  const stop = mirror(parts, map, copy);
  const ended = (error: Error | null) => {
    stop();
    copy.end(error);
  };
  const listeners = [
    parts.table.listen({ changed() {}, ended }),
    onAbort(signal, () => ended(null)),
  ];
  try {
    while (await changes.waitForChange()) {
      const key = changes.take();
      if (key !== undefined) yield [key, storedOf(copy.get(map, key))];
    }
  } finally {
    stop();
    for (const forget of listeners) forget();
  }
}

/** Keeps the copy up to date until the returned function is called. A watch has no timeout, so failed reads are retried. */
function mirror(parts: RemoteMapParts, map: string, copy: MapTable): () => void {
  let after = '';
  let isStopped = false;
  let timer: Timer | undefined;
  const poll = async (): Promise<void> => {
    try {
      const answer = await read(parts, { map, after }, {});
      update(copy, map, answer);
      after = answer.cursor;
    } catch (error) {
      const isTransient = error instanceof KontikiError && TRANSIENT_CODES.has(error.code);
      if (!isTransient && !isStopped) return copy.end(error as Error);
    }
    if (!isStopped) timer = parts.clock.after(POLL_MS, () => void poll());
  };
  void poll();
  return () => {
    isStopped = true;
    timer?.cancel();
  };
}

function update(copy: MapTable, map: string, { entries, isWhole }: MapAnswer): void {
  const texts = new Map(entries);
  for (const key of isWhole ? copy.keys(map) : []) if (!texts.has(key)) copy.apply({ map, key });
  for (const [key, text] of texts) copy.apply({ map, key, ...(text !== null && { text }) });
}

function storedOf(text: string | null | undefined): Stored {
  return typeof text === 'string' ? encoder.encode(text) : undefined;
}
