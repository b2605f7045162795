// A large store beside etcd in paired rounds, each on a fresh member that later gets a second one.
//
//   npm run bench -- scale [--keys 100000] [--rounds 3] [--peer etcd] [--rows pages,puts,...]
//
// The peers are those of versus.ts.

import { parseArgs } from 'node:util';
import { Contender, loadProgram } from './versus/contender.ts';
import { type Peer, peerOf, startCluster } from './versus/peer.ts';
import { KEYS_MIN, SCALE_ROWS } from './versus/scale-rows.ts';
import { type Figures, pairedRounds, positive, tableOf } from './versus/table.ts';

const { values } = parseArgs({
  options: {
    peer: { type: 'string', multiple: true, default: ['etcd'] },
    rounds: { type: 'string', default: '3' },
    keys: { type: 'string', default: '100000' },
    rows: { type: 'string', default: Object.keys(SCALE_ROWS).join() },
  },
});
const keys = positive('keys', values.keys);
const chosen = ['fill', ...values.rows.split(',')];
if (keys < KEYS_MIN || chosen.some(name => !Object.hasOwn(SCALE_ROWS, name))) {
  console.error(
    `--keys is at least ${KEYS_MIN}, and --rows any of ${Object.keys(SCALE_ROWS).join()}.`,
  );
  process.exit(64);
}
const program = loadProgram();
const peers = values.peer.map(peerOf);
const sides = peers.map(peer => () => round(peer));
const rounds = await pairedRounds(positive('rounds', values.rounds), [() => round(), ...sides]);
console.log(peers.map(({ title }, i) => tableOf(title, rounds[i]!)).join('\n\n'));

async function round(peer?: Peer): Promise<Figures> {
  await using cluster = await startCluster(1, peer);
  const contender = new Contender(cluster, program, { keys, seconds: 3, valueBytes: 1024 });
  const figures: Figures = {};
  for (const [name, row] of Object.entries(SCALE_ROWS)) {
    if (!chosen.includes(name)) continue;
    const measured = await cluster.explain(() => row({ contender, cluster, keys, peer }));
    for (const [title, figure] of Object.entries(measured))
      figures[`${keys.toLocaleString('en')} keys: ${title}`] = figure;
  }
  return figures;
}
