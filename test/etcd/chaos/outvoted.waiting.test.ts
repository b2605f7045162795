// A server whose store differs although every checksum is right: quarantine, restart and automatic repair.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { runHere } from '../../cli/program.ts';
import { ask, b64, type Door, must } from '../../support/json-calls.ts';
import { until } from '../../support/process-wait.ts';
import { ProcessCluster } from '../../support/processes.ts';
import { IS_PROOF } from '../../support/proof.ts';
import { addStrayKey } from '../../support/stray-key.ts';

const ALARM = 'from that of most members';
const WAIT_MS = 90_000;

test('an outvoted member stays quarantined after a restart, and --auto-repair replaces it', async () => {
  await using cluster = await ProcessCluster.start();
  const odd = cluster.member(0);
  const door = (number: number): Door => ({ way: 'gRPC', endpoint: cluster.endpoints[number]! });
  const write = () => must(door(1), 'kv/put', { key: b64('right') });
  await cluster.explain(async () => {
    await odd.terminate();
    await addStrayKey(odd.dataDir);
    await until('a write succeeds', write);
    odd.spawn();
    await odd.waitForOutput(ALARM, WAIT_MS);
    await odd.terminate();

    odd.spawn(['--auto-repair']);
    await odd.waitForOutput('serving clients');
    expect(odd.output().split('serving clients')[0]).toMatch('the store of n1 differs');
    expect((await ask(door(0), 'maintenance/snapshot')).code).toBe(9);
    await until('the member stops', () => !odd.isRunning, WAIT_MS);
    expect(odd.output()).toMatch('Start it again with --auto-repair');

    odd.spawn(['--auto-repair']);
    await cluster.serving(0, WAIT_MS);
    const { kvs } = await must(door(0), 'kv/range', { key: b64('a'), range_end: b64('z') });
    expect(kvs).toMatchObject([{ key: b64('right') }]);
    expect(existsSync(join(odd.dataDir, 'member/damaged-1/db/outvoted'))).toBe(true);
    for (const number of [0, 1, 2])
      await until(
        'no alarm is left',
        async () => !(await must(door(number), 'maintenance/alarm')).alarms,
      );
  });
}, 300_000);

if (IS_PROOF)
  test('a recovery warns of outvoted data, which serves once the loss is accepted', async () => {
    await using cluster = await ProcessCluster.start();
    const odd = cluster.member(0);
    const door = (number: number): Door => ({ way: 'gRPC', endpoint: cluster.endpoints[number]! });
    const recover = async (number: number, ...flags: string[]) =>
      (await runHere(['recover', `--data-dir=${cluster.member(number).dataDir}`, ...flags])).stdout;
    await cluster.explain(async () => {
      await odd.terminate();
      await addStrayKey(odd.dataDir);
      await until('a write succeeds', () => must(door(1), 'kv/put', { key: b64('right') }));
      odd.spawn();
      for (const number of [0, 1]) await cluster.member(number).waitForOutput(ALARM, WAIT_MS);
      for (const number of [0, 1, 2]) await cluster.member(number).terminate();

      expect(await recover(1)).toMatch(/^The last entry/);
      expect(await recover(0, '--accept-data-loss')).toMatch(/^A majority has outvoted/);
      odd.spawn();
      await until(
        'no alarm is left',
        async () => !(await must(door(0), 'maintenance/alarm')).alarms,
        WAIT_MS,
      );
    });
  }, 300_000);
