// The measurements that a launcher takes from its proxy and its disk.

import { freeBytesIn } from './copy/room.ts';
import type { Gauges } from './launcher/reporter.ts';
import type { ProxyServer } from './proxy/proxy.ts';

export function gaugesOf(proxy: ProxyServer, folder: string): Gauges {
  return {
    counts: proxy.counts,
    get waiting(): number {
      return proxy.waiting;
    },
    get unconnected(): string | null {
      return proxy.unconnected;
    },
    get freeBytes(): number | null {
      try {
        return freeBytesIn(folder);
      } catch {
        return null;
      }
    },
  };
}
