// Snapshot transfers, with faults at the sender or the receiver.

import { describe, expect, test } from 'vitest';
import { type KontikiLab, kontikiLab } from '../../../lab/kontiki/kontiki.ts';
import type { KontikiSettings } from '../../../lab/kontiki/server.ts';
import { IS_PROOF, seedRange } from '../../support/proof.ts';
import { seedsIn } from '../../support/storm-seeds.ts';

const LOSSES = ['lost', 'torn', 'kept'] as const;

/** Server 2 is away while the others compact what it lacks. */
async function withLaggard(options: Partial<KontikiSettings> = {}): Promise<KontikiLab> {
  const lab = await kontikiLab({ servers: 3, snapshotEvery: 10, patience: 3, ...options }).open();
  await lab.agree(3);
  lab.isolate(2);
  for (let i = 0; i < 25; i++) await lab.agree(2);
  await lab.sleep(100);
  return lab;
}

describe('Snapshots', () => {
  test('crash during install each step', async () => {
    // A run with more operations each time, until the victim gets through alive.
    for (let operation = 1, died = true; died; operation += IS_PROOF ? 1 : 2) {
      expect(operation, 'an installation ends').toBeLessThan(200);
      const lab = await withLaggard();
      const server = lab.server(2);
      server.deathLoss = LOSSES[operation % 3]!;
      server.disk.mood.dieAt = operation;
      lab.reconnect(2);
      await lab.within(1500, () => !server.isUp);
      died = !server.isUp;
      if (died) {
        await lab.restart(2);
        lab.reconnect(2);
      } else {
        expect(operation, 'there were steps to die at').toBeGreaterThan(10);
        expect(server.snapshotsInstalled).toBe(1);
        server.disk.mood.dieAt = 0;
      }
      await lab.agree(3);
      lab.finish();
    }
  });

  test('snapshot while leader changes', async () => {
    for (const seed of seedsIn(seedRange({ ci: '1-3', proof: '1-10' }))) {
      const lab = await withLaggard({ seed, limits: { snapshotChunkBytes: 16 } });
      const leader = await lab.leader();
      lab.reconnect(2);
      // Chunks are on their way now, and the one who sends them goes.
      const { disk } = lab.server(2);
      const begun = disk.operations + 2 * seed;
      await lab.until(2000, () => disk.operations >= begun);
      expect(lab.server(2).snapshotsInstalled, 'some chunks are missing').toBe(0);
      lab.crash(leader);
      await lab.agree(2);
      expect(lab.server(2).snapshotsInstalled).toBeGreaterThan(0);
      await lab.restart(leader);
      lab.reconnect(leader);
      await lab.agree(3);
      lab.finish();
    }
  });
});
