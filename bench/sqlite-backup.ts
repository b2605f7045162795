// Continuous backup: the rate of writes with and without it, in alternating rounds, and the memory of a long replay.
//
//   npm run bench -- sqlite-backup [--rounds 7] [--writes 100000] [--replayed 1000000] [--only writes|replay]

import { mkdirSync, readdirSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { until } from '../test/support/process-wait.ts';
import { requireLinux } from './peers/set-up.ts';
import { SqliteNodes } from './peers/sqlite/nodes.ts';
import { Testbed } from './peers/testbed.ts';
import { median, positive } from './versus/table.ts';

const { values } = parseArgs({
  options: {
    rounds: { type: 'string', default: '7' },
    writes: { type: 'string', default: '100000' },
    replayed: { type: 'string', default: '1000000' },
    only: { type: 'string' },
  },
});
requireLinux();
if (values.only !== 'replay')
  await compareWrites(positive('rounds', values.rounds), positive('writes', values.writes));
if (values.only !== 'writes') await replay(positive('replayed', values.replayed));

async function start(testbed: Testbed, continuous: boolean) {
  const location = join(testbed.directory, 'backups');
  mkdirSync(location);
  const nodes = new SqliteNodes(testbed, 'continuous', { location, continuous });
  const leader = nodes.workers.get(await nodes.startAll())!;
  await until('the first backup is saved', () => leader.call('isBackedUp'));
  return { location, nodes, leader };
}

async function compareWrites(rounds: number, count: number): Promise<void> {
  const off: number[] = [];
  const on: number[] = [];
  for (let round = 0; round < rounds; round++) {
    for (const continuous of [round % 2 === 0, round % 2 !== 0]) {
      await using testbed = new Testbed();
      const { leader } = await start(testbed, continuous);
      await leader.call('insert', Math.ceil(count / 5));
      (continuous ? on : off).push(await leader.call<number>('insert', count));
    }
    console.error(
      `round ${round + 1}: ${Math.round(off[round]!)} without, ${Math.round(on[round]!)} with`,
    );
  }
  const ratio = median(on.map((rate, i) => rate / off[i]!)).toFixed(3);
  console.log('| writes/s without | with continuous backup | median ratio |\n|--:|--:|--:|');
  console.log(`| ${Math.round(median(off))} | ${Math.round(median(on))} | ${ratio} |\n`);
}

async function replay(count: number): Promise<void> {
  await using testbed = new Testbed();
  const { location, nodes, leader } = await start(testbed, true);
  console.error(`writing ${count} transactions`);
  await leader.call('insert', count);
  for (const [id, worker] of nodes.workers) {
    await worker.call('closeNode');
    rmSync(nodes.directoryOf(id), { recursive: true });
  }
  const files = readdirSync(location, { recursive: true, encoding: 'utf8' });
  if (files.filter(name => name.endsWith('.kbackup')).length !== 1)
    throw new Error('a second backup would shorten the replay');
  const bytes = files.reduce((sum, name) => sum + statSync(join(location, name)).size, 0);
  const began = performance.now();
  const workers = await Promise.all([...nodes.workers.keys()].map(id => nodes.start(id)));
  await Promise.all(workers.map(worker => worker.call('ready')));
  const rows = await workers[0]!.call('rows');
  if (rows !== count) throw new Error(`${rows} of ${count} rows came back`);
  const seconds = (performance.now() - began) / 1000;
  const peaks = await Promise.all(workers.map(worker => worker.call<number>('peakMb')));
  console.log(
    '| transactions | stored, MB | restore, s | peak memory of a node, MB |\n|--:|--:|--:|--:|',
  );
  console.log(
    `| ${[count, bytes / 1e6, seconds, Math.max(...peaks)].map(Math.round).join(' | ')} |`,
  );
}
