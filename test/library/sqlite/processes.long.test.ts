// Real processes with SQLite keep every acknowledged transfer exactly once, while callers retry with idempotency keys.

import { spawnSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { until } from '../../support/process-wait.ts';
import { IS_PROOF, sampledInCi } from '../../support/proof.ts';
import { Bank, IDS, type Settings, WAIT_MS } from './process-bank.ts';

describe('processes with SQLite', { timeout: 600_000 }, () => {
  test('kill -9 of the leader, of a follower and of all', async () => {
    const bank = new Bank();
    await bank.begin(20_000);
    for (let round = 0; round < (IS_PROOF ? 3 : 1); round++) {
      for (const offset of [0, 1]) {
        const victim = (((await bank.leader()) + offset - 1) % 3) + 1;
        await bank.stop('SIGKILL', victim);
        await bank.progress();
        await bank.start(victim);
        await bank.state(victim);
      }
      await bank.stop('SIGKILL', ...IDS);
      await Promise.all(IDS.map(id => bank.start(id)));
      await bank.progress();
    }
    await bank.check();
  });

  test('a migration in a rolling update', async () => {
    const bank = new Bank();
    await bank.begin(10);
    for (const id of IDS) {
      expect((await bank.state(id)).schemaVersion).toBe(1);
      await bank.stop('SIGTERM', id);
      await bank.start(id, 2);
      await bank.progress(100);
    }
    await until('it has migrated', async () => (await bank.state(1)).schemaVersion === 2, WAIT_MS);
    await bank.progress(100);
    const { transfers } = await bank.check();
    expect([transfers[0]!.at, typeof transfers.at(-1)!.at]).toEqual([null, 'string']);
  });

  // Mounting needs special rights, which the proof has.
  if (IS_PROOF)
    test('a full disk under the database stops its node only', async () => {
      const bank = new Bank();
      const small = join(bank.root, '3/db');
      mkdirSync(small, { recursive: true });
      const mount = (options: string) =>
        expect(spawnSync('mount', ['-t', 'tmpfs', '-o', options, 'tmpfs', small]).status).toBe(0);
      mount('size=24m');
      try {
        await bank.begin(20_000);
        await until('node 3 stops', () => !bank.isRunning(3), WAIT_MS);
        expect(bank.log(3)).toMatch(/STORAGE_FULL.*Free some space/);
        await bank.progress();
        mount('remount,size=1g');
        await bank.start(3);
        await bank.check();
      } finally {
        await bank.stop('SIGKILL', 3);
        spawnSync('umount', [small]);
      }
    });
});

describe('processes with transactions', { timeout: 600_000 }, () => {
  const TRANSFERS = IS_PROOF ? 500 : 40;
  async function begin(settings?: Settings): Promise<Bank> {
    const bank = new Bank('database-process.mjs', settings);
    await bank.begin(10, TRANSFERS);
    bank.addReaders();
    return bank;
  }

  if (IS_PROOF)
    test('kill -9 of the holder, of the leader and of all', async () => {
      const bank = await begin();
      for (const offset of [0, 1]) {
        const holder = (((await bank.leader()) + offset - 1) % 3) + 1;
        await bank.call(holder, 'hold');
        await bank.stop('SIGKILL', holder);
        await bank.progress(TRANSFERS);
        await bank.start(holder);
        await bank.state(holder);
      }
      const leader = await bank.leader();
      await bank.call((leader % 3) + 1, 'hold');
      await bank.stop('SIGKILL', leader);
      await bank.progress(TRANSFERS);
      await bank.stop('SIGKILL', ...IDS);
      await Promise.all(IDS.map(id => bank.start(id)));
      await bank.progress(TRANSFERS);
      await bank.check();
    });

  test.each(sampledInCi(['frozen', 'cut off'], fault => fault === 'frozen'))(
    'a holder that is %s commits nothing afterwards',
    async fault => {
      const bank = await begin();
      const holder = await bank.leader();
      await bank.call(holder, 'hold');
      if (fault === 'frozen') bank.signal(holder, 'SIGSTOP');
      else await bank.call(holder, 'cutOff', true);
      bank.addCallerBeside(holder);
      await bank.progress(TRANSFERS);
      if (fault === 'frozen') bank.signal(holder, 'SIGCONT');
      const outcome = bank.call(holder, 'commitHeld');
      await bank.call(holder, 'cutOff', false);
      expect(await outcome).toMatch(/^(not-applied|unknown)$/);
      await bank.progress(TRANSFERS);
      await bank.check();
    },
  );

  if (IS_PROOF)
    test.each([{}, { leaseReads: true }])(
      'with %j, pages stay current while each node freezes and crashes',
      async settings => {
        const bank = await begin({ ...settings, thread: undefined });
        for (const id of IDS) {
          bank.signal(id, 'SIGSTOP');
          bank.addCallerBeside(id);
          await bank.progress(100);
          bank.signal(id, 'SIGCONT');
          await bank.progress(100);
          await bank.stop('SIGKILL', id);
          await bank.start(id);
          await bank.state(id);
        }
        await bank.check();
      },
    );

  test("a request's first read is current after a pause that has stopped both clocks", async () => {
    const bank = new Bank('database-process.mjs', { thread: undefined });
    await bank.startAll();
    for (let round = 1; round <= (IS_PROOF ? 10 : 1); round++) {
      const leader = await bank.leader();
      const paused = round % 5 === 0 ? leader : (leader % 3) + 1;
      const writer = (paused % 3) + 1;
      await until('it reads', () => bank.call(paused, 'page').catch(() => null), WAIT_MS);
      const stopped = bank.call(paused, 'stopWithLease');
      await until('it has stopped', () => bank.isStopped(paused), WAIT_MS);
      const write = () => bank.call(writer, 'transfer', round).catch(() => null);
      expect(await until('another node writes', write, WAIT_MS)).toBe(round);
      const read = () => bank.call(paused, 'page').catch(() => null);
      const first = read();
      bank.signal(paused, 'SIGCONT');
      expect((await first) ?? (await until('it reads', read, WAIT_MS))).toEqual([
        round,
        round,
        round,
      ]);
      await stopped;
      await bank.call(paused, 'correctClocks');
    }
  });

  test('a crash within a table rebuild: of its holder, and then of all while they repeat it', async () => {
    const bank = await begin();
    await bank.call(1, 'crashInRebuild', 1);
    await expect(bank.call(1, 'rebuild')).rejects.toThrow('has ended');
    await bank.start(1);
    await bank.progress(TRANSFERS);
    for (const id of IDS) await bank.call(id, 'crashInRebuild', id === 1 ? 2 : 1);
    const rebuilt = bank.call(1, 'rebuild').catch(() => {});
    // A node may learn of the commit only when the others are back.
    for (const left = new Set(IDS); left.size > 0;) {
      const id = await until(
        'a node crashes',
        () => [...left].find(id => !bank.isRunning(id)),
        WAIT_MS,
      );
      left.delete(id);
      await bank.start(id);
    }
    await rebuilt;
    await bank.progress(TRANSFERS);
    await bank.check();
    for (const id of IDS) expect(await bank.call(id, 'isRebuilt')).toBe(true);
  });

  if (IS_PROOF)
    test('a deploy that changes logic and schema, and its rollback', async () => {
      const bank = await begin();
      for (const version of [2, 1])
        for (const id of IDS) {
          await bank.stop('SIGTERM', id);
          await bank.start(id, version);
          await bank.progress(TRANSFERS);
        }
      const { transfers } = await bank.check();
      const ats = transfers.map(({ at }) => at);
      expect([ats[0], ats.some(at => typeof at === 'string'), ats.at(-1)]).toEqual([
        null,
        true,
        null,
      ]);
    });
});
