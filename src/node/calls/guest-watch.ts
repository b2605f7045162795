// A guest that fetches the state passes through old values of its maps. A watch begins behind them.

import { type Clock, pause } from '../../base/clock.ts';
import type { MapStore } from '../../duties/maps/shared-map.ts';

const RETRY_MS = 50;

export function watchOnceFetched(
  store: MapStore,
  clock: Clock,
  isFetching: () => boolean,
): MapStore['watch'] {
  return async function* (signal) {
    while (isFetching()) {
      // A read of any key waits for the present state. A watch has no time limit, so it outlasts failed reads.
      await store.get('', signal ? { signal } : {}).catch(() => pause(clock, RETRY_MS));
      if (signal?.aborted) return;
    }
    yield* store.watch(signal);
  };
}
