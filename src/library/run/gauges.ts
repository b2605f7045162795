// The measurements that a launcher takes from its proxy and its disk.

import * as fs from 'node:fs';
import type { Gauges } from './launcher/reporter.ts';
import type { ProxyServer } from './proxy/proxy.ts';

export function gaugesOf(proxy: ProxyServer, folder: string): Gauges {
  return {
    counts: proxy.counts,
    get waiting(): number {
      return proxy.waiting;
    },
    get freeBytes(): number | null {
      try {
        const { bavail, bsize, blocks } = fs.statfsSync(folder);
        // Some file systems report no sizes.
        return blocks === 0 ? null : bavail * bsize;
      } catch {
        return null;
      }
    },
  };
}
