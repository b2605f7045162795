// Kontiki beside etcd in paired rounds, each on a fresh cluster of durable members.
//
//   npm run bench -- --peer etcd [--rounds 10] [--seconds 2] [--size 3] [--keys 20000] [--large 100000]
//                    [--rows cold,puts,...] [--plot FILE.svg]
//
// `etcd` is the newest release, built by Go. Any other peer is the path of a program that takes etcd's flags, or of
// the dist/cli/main.js of another Kontiki.

import { writeFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { newestEtcd } from '../scripts/proof/newest-etcd.ts';
import { ProcessCluster } from '../test/support/processes.ts';
import { Contender } from './versus/contender.ts';
import { builtByGo } from './versus/go.ts';
import { plotOf } from './versus/plot.ts';
import { ROWS } from './versus/rows.ts';
import { type Figures, pairedRounds, positive, tableOf } from './versus/table.ts';

const FLAGS = ['--log-level', 'error', '--quota-backend-bytes', String(8 * 1024 ** 3)];
const KEYS_MIN = 10_000;

const { values } = parseArgs({
  options: {
    peer: { type: 'string', default: 'etcd' },
    rounds: { type: 'string', default: '10' },
    seconds: { type: 'string', default: '2' },
    size: { type: 'string', default: '3' },
    keys: { type: 'string', default: '20000' },
    large: { type: 'string', default: '100000' },
    rows: { type: 'string', default: Object.keys(ROWS).join() },
    plot: { type: 'string' },
  },
});
const number = (flag: keyof typeof values) => positive(flag, values[flag]!);
const chosen = ['fill', ...values.rows.split(',')];
if (number('keys') < KEYS_MIN || chosen.some(name => !Object.hasOwn(ROWS, name))) {
  console.error(`--keys is at least ${KEYS_MIN}, and --rows any of ${Object.keys(ROWS).join()}.`);
  process.exit(64);
}
const program = builtByGo('bench-load', 'bench/versus/load', 'test/clients/go');
const peer = commandOf(values.peer);
let version = '';
const rounds = await pairedRounds(number('rounds'), [() => round(), () => round(peer)]);
console.log(tableOf(peer.length === 1 ? `etcd ${version}` : 'the other build', rounds));
if (values.plot !== undefined) writeFileSync(values.plot, plotOf(rounds));

function commandOf(name: string): string[] {
  if (name.endsWith('.js')) return [process.execPath, name, 'serve'];
  return [name === 'etcd' ? newestEtcd() : name];
}

async function round(command?: string[]): Promise<Figures> {
  await using cluster = await ProcessCluster.start({
    size: number('size'),
    flags: FLAGS,
    ...(command && { command }),
  });
  if (command !== undefined) ({ version } = await cluster.status(0));
  const contender = new Contender(cluster, program, {
    keys: number('keys'),
    seconds: number('seconds'),
  });
  const figures: Figures = {};
  for (const [name, row] of Object.entries(ROWS)) {
    if (chosen.includes(name)) Object.assign(figures, await row(contender, number('large')));
  }
  return figures;
}
