// Three nodes with a backup location, in virtual time. Two sites have the same addresses, and can't reach each other.

import { expect } from 'vitest';
import type { MemoryDisk } from '../../../src/core/engine/storage/memory/disk.ts';
import type { BackupSettings } from '../../../src/library/entry/index.ts';
import type { OpenOptions } from '../../../src/library/node/open/open-node.ts';
import { type MemoryBackups, MemoryDirectory } from '../../support/memory-backups.ts';
import { type Counter, NodeCluster } from '../../support/node-cluster.ts';
import { VirtualClock } from '../../support/virtual-clock.ts';

export const IDS = [1, 2, 3];

export class Site<Store extends MemoryBackups = MemoryDirectory> extends NodeCluster {
  readonly store: Store;
  options: Partial<OpenOptions<Counter>> = { heartbeatMs: 500, electionMs: 1000, rejoin: true };

  constructor(store: Store, seed = 7) {
    super({ clock: new VirtualClock(1_800_000_000_000) }, seed);
    this.store = store;
  }

  async up(ids = IDS, backups: Partial<BackupSettings> = {}, all = IDS): Promise<void> {
    for (const id of ids)
      await this.start(id, {
        with: all,
        options: { backups: { store: this.store, ...backups }, ...this.options },
      });
  }

  /** Waits until all running nodes are healthy, and resolves to the counter after this step. */
  async add(step = 0): Promise<number> {
    const isHealthy = () => [...this.nodes.values()].every(node => node.health().isReady);
    await this.clock.until(isHealthy, 60_000);
    return this.run((await this.leader()).propose(step));
  }

  async save(): Promise<void> {
    await this.run((await this.leader()).backup().then(backup => this.store.save(backup)));
  }

  /** Stops all nodes, gives them these disks or empty ones, and returns those that they had. */
  async swapDisks(next: readonly MemoryDisk[] = []): Promise<MemoryDisk[]> {
    await this.close();
    const old = IDS.map(id => this.backup(id));
    this.wipe(...IDS);
    for (const [i, disk] of next.entries()) this.putBack(i + 1, disk);
    return old;
  }

  async waitsFor(): Promise<string | null> {
    await this.clock.advance(8000);
    expect([...this.nodes.values()].filter(node => node.isLeader)).toEqual([]);
    return this.node(1).report().waitsFor;
  }
}

/** A running cluster whose backup has the value 1, and whose data has 11. */
export async function backedUp<Store extends MemoryBackups>(
  site: Site<Store>,
): Promise<Site<Store>> {
  await site.up();
  await site.add(1);
  await site.save();
  await site.add(10);
  return site;
}
export const production = () => backedUp(new Site(new MemoryDirectory()));
