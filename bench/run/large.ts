// `kontiki run` with a large database: the launchers' memory, a large transaction, writes without a pause, and successions.

import { join } from 'node:path';
import { sqlite } from '../../src/library/sqlite/native.ts';
import { Launchers, type Member, until } from '../../test/library/run/launchers.ts';
import { ownBytes, sizeOf, stepsOf, WAIT_MS } from './peaks.ts';
import { START } from './requests.ts';

const ROW_BYTES = 100_000;

const filling = (megabytes: number): string =>
  `WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT ${(megabytes * 1e6) / ROW_BYTES})
    INSERT INTO blobs SELECT randomblob(${ROW_BYTES}) FROM n`;

export async function measureLarge(megabytes: number): Promise<void> {
  await using cluster = await Launchers.create(3, () => START);
  const { members } = cluster;
  const db = new (sqlite().DatabaseSync)(members[0]!.file);
  db.exec(`PRAGMA synchronous = OFF; CREATE TABLE blobs (bytes); ${filling(megabytes)}`);
  db.close();

  const { step, active, succession } = stepsOf(cluster, `${megabytes} MB`, [
    ownBytes,
    ({ file }) => sizeOf(`${file}-wal`),
    ({ dataDir }) => sizeOf(join(dataDir, 'db/state.sqlite')),
  ]);
  const sql = async (text: string) => (await active()).call('sql', text, WAIT_MS);
  await step('the first start, with the file', () => {
    for (const member of members) member.start();
    return active();
  });
  await step('until the standbys have their copies', async () => {
    const first = await active();
    const isReady = ({ file }: Member) => sizeOf(`${file}.kontiki/ready.db`) >= sizeOf(first.file);
    await until(
      () => cluster.others(first).every(isReady),
      () => cluster.logs,
      WAIT_MS,
    );
  });
  await succession('SIGKILL');
  await succession('SIGTERM');
  await step('writes without a pause for 20 s', async () => {
    const member = await active();
    const rewrite = `UPDATE blobs SET bytes = randomblob(${ROW_BYTES}) WHERE rowid = (SELECT abs(random()) % 100 + 1)`;
    const end = performance.now() + 20_000;
    const client = async () => {
      while (performance.now() < end) await member.call('sql', rewrite, WAIT_MS);
    };
    await Promise.all(Array.from({ length: 16 }, client));
  });
  await step(`a transaction of ${megabytes / 10} MB`, () => sql(filling(megabytes / 10)));
}
