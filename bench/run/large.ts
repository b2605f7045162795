// `kontiki run` with a large database: the launchers' memory, a large transaction, writes without a pause, and successions.

import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { sqlite } from '../../src/library/sqlite/native.ts';
import { Launchers, type Member, type Start, until } from '../../test/library/run/launchers.ts';

const WAIT_MS = 1_800_000;
const ROW_BYTES = 100_000;

const filling = (megabytes: number): string =>
  `WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT ${(megabytes * 1e6) / ROW_BYTES})
    INSERT INTO blobs SELECT randomblob(${ROW_BYTES}) FROM n`;
const megabytesOf = (bytes: number): string => `${Math.round(bytes / 1e6)} MB`;
const sizeOf = (path: string): number => statSync(path, { throwIfNoEntry: false })?.size ?? 0;

/** The anonymous memory, without the files that the system caches. */
function ownBytes({ process: { pid } }: Member): number {
  try {
    return 1024 * Number(/RssAnon:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))![1]);
  } catch {
    return 0;
  }
}

export async function measureLarge(megabytes: number, start: Start): Promise<void> {
  await using cluster = await Launchers.create(3, ({ file }) => ({ ...start, env: { DB: file } }));
  const { members } = cluster;
  const db = new (sqlite().DatabaseSync)(members[0]!.file);
  db.exec(`PRAGMA synchronous = OFF; CREATE TABLE blobs (bytes); ${filling(megabytes)}`);
  db.close();

  const peaks = { memory: 0, wal: 0, state: 0 };
  const sampler = setInterval(() => {
    for (const member of members) {
      peaks.memory = Math.max(peaks.memory, ownBytes(member));
      peaks.wal = Math.max(peaks.wal, sizeOf(`${member.file}-wal`));
      peaks.state = Math.max(peaks.state, sizeOf(join(member.dataDir, 'db/state.sqlite')));
    }
  }, 50);
  const step = async (title: string, work: () => Promise<unknown>): Promise<void> => {
    Object.assign(peaks, { memory: 0, wal: 0, state: 0 });
    const from = performance.now();
    await work();
    const seconds = ((performance.now() - from) / 1000).toFixed(2);
    const cells = [peaks.memory, peaks.wal, peaks.state].map(megabytesOf);
    console.log(`| ${megabytes} MB: ${title} | ${seconds} s | ${cells.join(' | ')} |`);
  };
  const active = () => cluster.active(members, WAIT_MS);
  const sql = async (text: string) => (await active()).call('sql', text, WAIT_MS);
  const succession = async (signal: NodeJS.Signals): Promise<void> => {
    const first = await active();
    await step(`from ${signal} to the next answer`, async () => {
      await Promise.race([first.stop(signal), cluster.active(cluster.others(first), WAIT_MS)]);
      const answers = () =>
        cluster
          .others(first)[0]
          .call('page')
          .catch(() => null);
      await until(answers, () => cluster.logs, WAIT_MS);
    });
    await first.exited;
    await first.start().ready();
  };

  try {
    await step('the first start, with the file', () => {
      for (const member of members) member.start();
      return active();
    });
    await step('until the standbys have their copies', async () => {
      const first = await active();
      const isReady = ({ file }: Member) =>
        sizeOf(`${file}.kontiki/ready.db`) >= sizeOf(first.file);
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
  } finally {
    clearInterval(sampler);
  }
}
