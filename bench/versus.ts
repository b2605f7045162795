// Kontiki beside etcd in paired rounds, each on a fresh cluster of durable members.
//
//   npm run bench -- --peer etcd [--rounds 10] [--seconds 2] [--size 3] [--keys 20000] [--large 100000]
//                    [--rows cold,puts,...] [--plot FILE.svg]
//
// `etcd` is the newest release, built by Go. `node@26`, or the path of a `node`, is this build on that release of Node.
// Any other peer is the path of a program that takes etcd's flags, or of the dist/cli/main.js of another Kontiki.
// Each further --peer adds a table; the plot shows the first.

import { writeFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { Contender, loadProgram } from './versus/contender.ts';
import { type Peer, peerOf, startCluster } from './versus/peer.ts';
import { plotOf } from './versus/plot.ts';
import { ROWS } from './versus/rows.ts';
import { type Figures, pairedRounds, positive, tableOf } from './versus/table.ts';

const KEYS_MIN = 10_000;

const { values } = parseArgs({
  options: {
    peer: { type: 'string', multiple: true, default: ['etcd'] },
    rounds: { type: 'string', default: '10' },
    seconds: { type: 'string', default: '2' },
    size: { type: 'string', default: '3' },
    keys: { type: 'string', default: '20000' },
    large: { type: 'string', default: '100000' },
    rows: { type: 'string', default: Object.keys(ROWS).join() },
    plot: { type: 'string' },
  },
});
const number = (flag: Exclude<keyof typeof values, 'peer'>) => positive(flag, values[flag]!);
const chosen = ['fill', ...values.rows.split(',')];
if (number('keys') < KEYS_MIN || chosen.some(name => !Object.hasOwn(ROWS, name))) {
  console.error(`--keys is at least ${KEYS_MIN}, and --rows any of ${Object.keys(ROWS).join()}.`);
  process.exit(64);
}
const program = loadProgram();
const peers = values.peer.map(peerOf);
const sides = peers.map(peer => () => round(peer));
const rounds = await pairedRounds(number('rounds'), [() => round(), ...sides]);
console.log(peers.map(({ title }, i) => tableOf(title, rounds[i]!)).join('\n\n'));
if (values.plot !== undefined) writeFileSync(values.plot, plotOf(rounds[0]!));

async function round(peer?: Peer): Promise<Figures> {
  await using cluster = await startCluster(number('size'), peer);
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
