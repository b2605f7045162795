// Kontiki beside etcd in paired rounds, each on a fresh cluster of durable members.
//
//   npm run bench -- --peer etcd [--rounds 10] [--seconds 2] [--size 3] [--keys 20000] [--large 100000]
//                    [--rows cold,puts,...] [--plot FILE.svg]
//
// `etcd` is the newest release, built by Go. `node@26`, or the path of a `node`, is this build on that release of Node.
// Any other peer is the path of a program that takes etcd's flags, or of the dist/cli/main.js of another Kontiki.
// Each further --peer adds a table; the plot shows the first.

import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { parseArgs } from 'node:util';
import { fetchNode } from '../test/support/fetch-tools.mjs';
import { newestEtcd } from '../test/support/newest-etcd.ts';
import { ProcessCluster } from '../test/support/processes.ts';
import { Contender } from './versus/contender.ts';
import { builtByGo } from './versus/go.ts';
import { plotOf } from './versus/plot.ts';
import { ROWS } from './versus/rows.ts';
import { type Figures, pairedRounds, positive, tableOf } from './versus/table.ts';

interface Peer {
  title: string;
  readonly command: readonly string[];
}

const ROOT = join(import.meta.dirname, '..');
const FLAGS = ['--log-level', 'error', '--quota-backend-bytes', String(8 * 1024 ** 3)];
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
const program = builtByGo(
  'bench-load',
  'bench/versus/load',
  'test/platforms/etcd-tools/clients/go',
);
const peers = values.peer.map(peerOf);
const sides = peers.map(peer => () => round(peer));
const rounds = await pairedRounds(number('rounds'), [() => round(), ...sides]);
console.log(peers.map(({ title }, i) => tableOf(title, rounds[i]!)).join('\n\n'));
if (values.plot !== undefined) writeFileSync(values.plot, plotOf(rounds[0]!));

function peerOf(title: string): Peer {
  const release = /^node@(.+)/.exec(title)?.[1];
  if (release !== undefined) return onNode(fetchNode(release, join(ROOT, 'node_modules/.cache')));
  if (basename(title) === 'node') return onNode(title);
  if (title.endsWith('.js')) return { title, command: [process.execPath, title, 'serve'] };
  return { title, command: [title === 'etcd' ? newestEtcd() : title] };
}

function onNode(node: string): Peer {
  const version = execFileSync(node, ['--version'], { encoding: 'utf8' }).trim();
  return { title: `on Node ${version}`, command: [node, join(ROOT, 'dist/cli/main.js'), 'serve'] };
}

async function round(peer?: Peer): Promise<Figures> {
  await using cluster = await ProcessCluster.start({
    size: number('size'),
    flags: FLAGS,
    ...(peer && { command: peer.command }),
  });
  if (peer?.command.length === 1) peer.title = `etcd ${(await cluster.status(0)).version}`;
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
