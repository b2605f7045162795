// A power cut between every two operations of a disk. The others are in persistence.long.test.ts.

import { expect, test } from 'vitest';
import { kontikiLab } from '../../../lab/kontiki/kontiki.ts';
import type { KontikiServer } from '../../../lab/kontiki/server.ts';
import type { Loss } from '../../../src/core/engine/storage/memory/inode.ts';
import { sampledInCi } from '../../support/proof.ts';

/** What becomes of writes that were not synced, and whether the last operation comes to nothing. */
type Death = readonly [loss: Loss, dieBefore: boolean];

const DEATHS = (['lost', 'torn', 'kept'] as const).flatMap((loss): Death[] => [
  [loss, true],
  [loss, false],
]);
/** Operations from one death of a server to its next. */
const LIFE = 51;
const OPERATIONS = 4 * LIFE;

/** A server that dies at every LIFE-th operation of its disk, in its recovery too. */
class Mortal {
  /** The operations at which it died, counted from the first one. */
  readonly deaths: number[] = [];
  readonly #server: KontikiServer;
  readonly #begin: number;

  constructor(server: KontikiServer, first: number, [loss, dieBefore]: Death) {
    this.#server = server;
    this.#begin = server.disk.operations;
    server.deathLoss = loss;
    Object.assign(server.disk.mood, { dieBefore, dieAt: first });
  }

  get operations(): number {
    return this.#server.disk.operations - this.#begin;
  }

  revive(): void {
    if (this.#server.isUp) return;
    const { disk } = this.#server;
    const before = disk.operations;
    this.deaths.push(this.operations);
    this.#server.start();
    disk.mood.dieAt = LIFE - (disk.operations - before);
  }

  spare(): void {
    this.revive();
    this.#server.disk.mood.dieAt = 0;
  }
}

/**
 * Commands and snapshots until each of three servers had OPERATIONS disk operations. They die at
 * different times, so that mostly two are up. In the end all must agree.
 */
async function dieAgainAndAgain(first: number, death: Death): Promise<Mortal[]> {
  const lab = await kontikiLab({ servers: 3, snapshotEvery: 10 }).open();
  const mortals = lab.servers.map(
    (server, i) => new Mortal(server, ((first + (i * LIFE) / 3) % LIFE) + 1, death),
  );
  while (mortals.some(({ operations }) => operations < OPERATIONS)) {
    lab.submitEverywhere();
    await lab.sleep(3);
    for (const mortal of mortals) mortal.revive();
  }
  for (const mortal of mortals) mortal.spare();
  await lab.agree(3);
  lab.finish();
  return mortals;
}

test.each(sampledInCi(DEATHS, ([loss, dieBefore]) => dieBefore === (loss === 'torn')))(
  'crash between every two storage ops (unsynced writes are %s, dies before the operation: %s)',
  {
    timeout: 60_000,
  },
  async (...death) => {
    const died = [0, 1, 2].map(() => new Set<number>());
    for (let first = 0; first < LIFE; first++) {
      const mortals = await dieAgainAndAgain(first, death);
      mortals.forEach(({ deaths }, i) => {
        for (const operation of deaths) died[i]!.add(operation);
      });
    }
    const all = Array.from({ length: OPERATIONS }, (_, i) => i + 1);
    for (const operations of died) expect(all.filter(n => !operations.has(n))).toEqual([]);
  },
);
