// `kontiki run --dir` with many files: memory, disk and successions, the requests beside those of an empty folder, and uploads.

import { execFileSync } from 'node:child_process';
import { randomBytes, randomFillSync } from 'node:crypto';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { isReadOnly } from '../../src/library/run/folder/placeholder.ts';
import { Launchers, type Member, until } from '../../test/library/run/launchers.ts';
import { type Figures, less, median, pairedRounds, tableOf } from '../versus/table.ts';
import { ownBytes, sizeOf, stepsOf, WAIT_MS } from './peaks.ts';
import { dirOf, LOADS, rateOf, request, withDir } from './requests.ts';

const FILES_PER_FOLDER = 100;
const UPLOAD_MS = 5000;

export interface FolderRun {
  readonly megabytes: number;
  readonly files: number;
  readonly rounds: number;
  readonly turnMs: number;
}

export async function measureFolder({
  megabytes,
  files,
  rounds,
  turnMs,
}: FolderRun): Promise<void> {
  await using cluster = await Launchers.create(3, withDir);
  const { members } = cluster;
  fill(dirOf(members[0]!), files, Math.round((megabytes * 1e6) / files));
  const state = (member: Member) => sizeOf(join(member.dataDir, 'db/state.sqlite'));
  const { step, active, succession } = stepsOf(cluster, `${megabytes} MB in ${files} files`, [
    ownBytes,
    state,
  ]);
  // A placeholder gets the cluster's paths once the copy is whole.
  const copied = async (): Promise<unknown> => {
    const standbys = cluster.others(await active());
    const has = (one: Member) => isReadOnly(dirOf(one), 'old');
    return until(
      () => standbys.every(has),
      () => cluster.logs,
      WAIT_MS,
    );
  };
  console.log('| | time | memory of a launcher | stored rows |\n|---|--:|--:|--:|');
  await step('the first start, with the folder', async () => {
    for (const member of members) member.start();
    await until(
      () => members[0]!.log.includes('the original is now'),
      () => cluster.logs,
      WAIT_MS,
    );
    execFileSync('sh', ['-c', 'rm -r "$0".kontiki/original-*', dirOf(members[0]!)]);
    await active();
  });
  await step('until the standbys have their copies', copied);
  for (const signal of ['SIGKILL', 'SIGTERM'] as const) {
    await succession(signal);
    await step('until the restarted node has checked its copy', copied);
  }
  const used = members.map(({ folder }) =>
    parseInt(execFileSync('du', ['-sk', folder], { encoding: 'utf8' }), 10),
  );
  console.log(
    `\nThe largest node uses ${((1024 * Math.max(...used)) / (megabytes * 1e6)).toFixed(2)} times the data.\n`,
  );

  await using empty = await Launchers.start(3, withDir);
  const figuresOf = (launchers: Launchers) => async (): Promise<Figures> => {
    const figures: Figures = {};
    const { port } = await launchers.active();
    for (const [title, path] of Object.entries(LOADS))
      figures[`${title}, µs`] = less(1e6 / (await rateOf(() => request(port, path), 1, turnMs)));
    return figures;
  };
  const sides = [figuresOf(cluster), figuresOf(empty)] as const;
  for (const warmUp of [...sides, ...sides]) await warmUp();
  console.log(tableOf('an empty folder', (await pairedRounds(rounds, sides))[0]!));
  await empty.stopAll();
  await measureUploads((await active()).port);
  console.log(
    `The largest launcher now has ${Math.round(Math.max(...members.map(ownBytes)) / 1e6)} MB of memory.`,
  );
}

async function measureUploads(port: number): Promise<void> {
  for (const [bytes, clients] of [
    [1e4, 1],
    [1e4, 16],
    [1e6, 4],
  ] as const) {
    const body = randomBytes(bytes);
    const rate = await rateOf(() => request(port, '/upload', body), clients, UPLOAD_MS);
    console.log(
      `Uploads of ${bytes / 1000} kB by ${clients} at once: ${rate.toFixed(0)} a second, ${((rate * bytes) / 1e6).toFixed(1)} MB/s.`,
    );
  }
  const body = randomBytes(1e8);
  const waits: number[] = [];
  const from = performance.now();
  let tookMs = 0;
  const upload = request(port, '/upload', body).finally(() => (tookMs = performance.now() - from));
  while (tookMs === 0) {
    const sentAt = performance.now();
    await request(port, '/page');
    waits.push(performance.now() - sentAt);
  }
  await upload;
  console.log(
    `An upload of 100 MB takes ${(tookMs / 1000).toFixed(1)} s. Beside it, ${waits.length} pages wait ${median(waits).toFixed(0)} ms in the median, and at most ${Math.max(...waits).toFixed(0)} ms.`,
  );
}

function fill(dir: string, files: number, bytes: number): void {
  const content = Buffer.alloc(bytes);
  for (let i = 0; i < files; i++) {
    const folder = join(dir, 'old', `${Math.floor(i / FILES_PER_FOLDER)}`);
    if (i % FILES_PER_FOLDER === 0) fs.mkdirSync(folder, { recursive: true });
    fs.writeFileSync(join(folder, `${crypto.randomUUID()}.jpg`), randomFillSync(content));
  }
}
