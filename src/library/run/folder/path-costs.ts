// Counts the batches and bytes of each file, so that the status can name a log or a cache that turns each page into a write.

import { type Path, textOfPath } from '../../run-format/folder-entries.ts';
import type { PathCost } from '../launcher/site.ts';

/** Together they cover the minute in which the status counts the batches. */
const WINDOW_MS = 5000;
const WINDOWS = 12;
const PATHS_MAX = 1000;
const SHOWN = 5;

type Costs = Map<Path, Omit<PathCost, 'path'>>;

export class PathCosts {
  /** By their numbers, the oldest first. */
  readonly #windows = new Map<number, Costs>();

  add(path: Path, bytes: number): void {
    const costs = this.#current().at(-1)!;
    // Uploads come once each, and must not keep a later log out.
    if (costs.size >= PATHS_MAX && !costs.has(path)) {
      const least = costs.entries().find(([, { batches }]) => batches === 1);
      if (least === undefined) return;
      costs.delete(least[0]);
    }
    addTo(costs, path, { batches: 1, bytes });
  }

  get costliest(): PathCost[] {
    const sums: Costs = new Map();
    for (const costs of this.#current()) for (const cost of costs) addTo(sums, ...cost);
    const sorted = [...sums].sort(([, a], [, b]) => b.batches - a.batches || b.bytes - a.bytes);
    return sorted.slice(0, SHOWN).map(([path, cost]) => ({ path: textOfPath(path), ...cost }));
  }

  #current(): Costs[] {
    const now = Math.floor(performance.now() / WINDOW_MS);
    this.#windows.getOrInsertComputed(now, () => new Map());
    for (const key of this.#windows.keys()) if (key <= now - WINDOWS) this.#windows.delete(key);
    return [...this.#windows.values()];
  }
}

function addTo(costs: Costs, path: Path, { batches, bytes }: Omit<PathCost, 'path'>): void {
  const before = costs.get(path) ?? { batches: 0, bytes: 0 };
  costs.set(path, { batches: before.batches + batches, bytes: before.bytes + bytes });
}
