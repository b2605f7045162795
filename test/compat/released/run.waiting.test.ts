// Three launchers of the last release are updated to today's build under writes, and then gain a folder.

import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { WIRE_VERSION } from '../../../src/core/wire/message.ts';
import { Launchers, type Member, type Start } from '../../library/run/launchers.ts';
import { sampledInCi } from '../../support/proof.ts';
import { buildReleased, hasHistory, LAST_RELEASE } from '../../support/released.ts';

/** With it, the launchers begin to encrypt their requests once the upgrade is finished. */
const SECRET = 'a-secret-for-the-tests';

/** The two layouts of the manual of 0.12. One of the runs has a rollback on the way. */
const LAYOUTS = [
  { layout: 'in a directory of its own', isBeside: false },
  { layout: 'beside the file', isBeside: true },
];

test.runIf(hasHistory()).each(sampledInCi(LAYOUTS, ({ isBeside }) => !isBeside))(
  'kontiki run loses no write, with the node $layout',
  { timeout: 300_000 },
  async ({ isBeside }) => {
    const flags = ['--release', 'v1'];
    const older = { flags, cli: await buildReleased(LAST_RELEASE, 'cli/main') };
    await using cluster = await Launchers.create(3, () => ({
      env: { KONTIKI_SECRET: SECRET },
      ...(isBeside && { dataDir: null }),
    }));
    await cluster.startAll(older);
    const inService = new Set(cluster.members);
    const failures: unknown[] = [];
    const values: number[] = [];
    const writing = new AbortController();
    onTestFinished(() => writing.abort());
    const clients = [0, 1, 2].map(async client => {
      while (!writing.signal.aborted) {
        const member = [...inService][client % inService.size]!;
        await member.call('slow', '20').then(
          value => values.push(value),
          error => failures.push(`${error}\n${cluster.logs}`),
        );
      }
    });
    const deploy = async (member: Member, start: Start) => {
      // As a load balancer does.
      inService.delete(member);
      await pause(300);
      await member.stop();
      await member.start(start).ready();
      inService.add(member);
    };
    const first = await cluster.active();
    if (!isBeside) {
      await deploy(first, { flags });
      await deploy(first, older);
    }
    for (const member of cluster.members) await deploy(member, { flags });
    const dataDir = isBeside ? `${first.file}.kontiki/node` : first.dataDir;
    await expect
      .poll(() => readFileSync(join(dataDir, 'identity'), 'utf8'), { timeout: 60_000 })
      .toContain(`format ${WIRE_VERSION}\n`);
    const upgradedAt = values.length;
    await expect.poll(() => values.length + failures.length).toBeGreaterThan(upgradedAt + 30);
    const source = await cluster.active();
    for (const member of [...cluster.others(source), source]) {
      const dir = join(member.folder, 'app');
      mkdirSync(dir);
      writeFileSync(join(dir, 'count'), member === source ? '7' : '1');
      const gain = [...flags, '--files-from', source.name];
      await deploy(member, { dir, file: join(dir, 'data.db'), flags: gain });
    }
    await source.logs('serves on this node');
    inService.delete(source);
    await pause(300);
    await source.stop();
    const [other] = cluster.others(source);
    expect(await other.call('add', 'renamed')).toBe(8);
    writing.abort();
    await Promise.all(clients);
    expect(failures).toEqual([]);
    expect(values.length).toBeGreaterThan(50);
    expect(values.toSorted((a, b) => a - b)).toEqual(values.map((_, i) => i + 1));
    expect(await other.call('get', 'slow')).toBe(values.length);
  },
);
