// Three launchers of the last release are updated to today's build under writes. Those of the release before it are not.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { describe, test } from 'vitest';
import { WIRE_VERSION } from '../../../src/core/engine/wire/message.ts';
import { Launchers, type Member, type Start, withDir } from '../../library/run/launchers.ts';
import { buildReleased, hasHistory, LAST_RELEASE } from '../../support/released.ts';

/** With it, the launchers encrypt the requests that they forward. */
const ENV = { KONTIKI_SECRET: 'a-secret-for-the-tests' };
const WAIT = { timeout: 60_000 };

/** Each client counts in one counter. `slow` answers after a pause, and `uploads` has a file for each row. */
const RUNS = [
  { flag: '--file-only', counters: ['slow', 'slow', 'slow'], rollsBack: false },
  { flag: '--dir', counters: ['slow', 'slow', 'uploads'], rollsBack: true },
];

describe.runIf(hasHistory()).concurrent('kontiki run', { timeout: 300_000 }, () => {
  test.for(RUNS)('with $flag loses no write in a rolling upgrade', async (run, { expect }) => {
    const older = { cli: await buildReleased(LAST_RELEASE, 'cli/main') };
    await using cluster = await Launchers.create(3, member => ({
      ...(run.flag === '--dir' && withDir(member)),
      dataDir: null,
      env: ENV,
    }));
    await cluster.startAll(older);
    const inService = new Set(cluster.members);
    const failures: unknown[] = [];
    const values = new Map(run.counters.map(name => [name, [] as number[]]));
    const writing = new AbortController();
    using _ = { [Symbol.dispose]: () => writing.abort() };
    const clients = run.counters.map(async (name, client) => {
      while (!writing.signal.aborted) {
        const member = [...inService][client % inService.size]!;
        await (name === 'slow' ? member.call('slow', '20') : member.call('add', name)).then(
          value => values.get(name)!.push(value),
          error => failures.push(`${error}\n${cluster.logs}`),
        );
        if (name !== 'slow') await pause(50);
      }
    });
    const deploy = async (member: Member, start: Start = {}): Promise<void> => {
      // As a load balancer does.
      inService.delete(member);
      await pause(300);
      await member.stop();
      await member.start(start).ready();
      inService.add(member);
    };
    const first = await cluster.active();
    if (run.rollsBack) {
      await deploy(first);
      await deploy(first, older);
    }
    for (const member of cluster.members) await deploy(member);
    const own = run.flag === '--dir' ? 'app.kontiki' : 'data.db.kontiki';
    await expect
      .poll(() => readFileSync(join(first.folder, own, 'node/identity'), 'utf8'), WAIT)
      .toContain(`format ${WIRE_VERSION}\n`);
    const slow = values.get('slow')!;
    const upgradedAt = slow.length;
    await expect.poll(() => slow.length + failures.length, WAIT).toBeGreaterThan(upgradedAt + 30);
    writing.abort();
    await Promise.all(clients);
    expect(failures).toEqual([]);
    expect(slow.length).toBeGreaterThan(50);

    const last = await cluster.active();
    await last.stop('SIGKILL');
    const successor = await cluster.active();
    for (const [name, seen] of values) {
      expect(seen.toSorted((a, b) => a - b)).toEqual(seen.map((_, i) => i + 1));
      expect([seen.length > 0, await successor.call('get', name)]).toEqual([true, seen.length]);
    }
  });

  test('waits beside a cluster of 0.12, unready, and names the step', async ({ expect }) => {
    const older = { cli: await buildReleased('0fc000e', 'cli/main') };
    await using cluster = await Launchers.create(3, () => ({ env: ENV }));
    await cluster.startAll(older);
    const active = await cluster.active();
    const [added] = cluster.others(active);
    await added.stop();
    await added.start().logs(/0\.12 or older.*Upgrade all nodes to 0\.13 first/);
    expect(await active.call('add', 'a')).toBe(1);
    await pause(3000);
    expect([await added.probe('ready'), await added.probe('live')]).toEqual([503, 200]);
    await added.stop();
    expect(await (await added.start(older).ready()).call('get', 'a')).toBe(1);
  });
});
