// The main rows of the other benchmarks in short rounds, about twelve minutes in all.
//
//   npm run bench -- overview [--parts jobs,rest,locks,proposals,server]

import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { chosen } from './peers/set-up.ts';

/** The arguments of `npm run bench --` for each part. */
const PARTS = {
  jobs: 'jobs --peer bullmq --peer joined --rows lateness --rounds 3',
  rest: 'jobs --peer bullmq --peer joined --rows rest --rounds 1 --seconds 30',
  locks: 'locks --peer redlock-fsync --rows rate,latency --at leader,follower,joined --warm-up 12',
  proposals: 'embedded --peer floor --rows objects,sessions --rounds 4',
  server: 'versus --peer etcd --rows puts,one --rounds 4',
};
const NAMES = Object.keys(PARTS) as (keyof typeof PARTS)[];

const { values } = parseArgs({ options: { parts: { type: 'string', default: NAMES.join() } } });
for (const name of chosen('parts', values.parts, NAMES)) {
  console.log(`\n## npm run bench -- ${PARTS[name]}\n`);
  const args = [join(import.meta.dirname, '../scripts/bench.mjs'), ...PARTS[name].split(' ')];
  if (spawnSync(process.execPath, args, { stdio: 'inherit' }).status !== 0) process.exitCode = 1;
}
