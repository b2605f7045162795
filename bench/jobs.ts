// One-off jobs beside BullMQ and pg-boss, in paired rounds on fresh services of three processes.
//
//   npm run bench -- jobs [--peer bullmq | pg-boss | bullmq-tuned | pg-boss-tuned | instances | joined | OTHER/dist/node/index.js]...
//                    [--rounds 3] [--rows lateness,crash,rest] [--warm-up-jobs 4000] [--seconds 60] [--wait 90]
//
// --seconds is the time at rest, and --wait the longest wait for the repeat after a crash. For profiles, see locks.ts.

import { parseArgs } from 'node:util';
import { THIS_BUILD } from './peers/clusters.ts';
import { crash, lateness, rest, type Trial } from './peers/jobs/rows.ts';
import { JOB_PEERS, type JobSystem, kontiki } from './peers/jobs/systems.ts';
import { chosen, otherBuild, requireLinux } from './peers/set-up.ts';
import { Testbed } from './peers/testbed.ts';
import { type Figures, type Pair, pairedRounds, positive, tableOf } from './versus/table.ts';

type Row = (trial: Trial) => Promise<Figures>;

const ROWS = ['lateness', 'crash', 'rest'] as const;
const PEERS = [...JOB_PEERS.keys()];

const { values } = parseArgs({
  options: {
    peer: { type: 'string', multiple: true, default: PEERS },
    rounds: { type: 'string', default: '3' },
    rows: { type: 'string', default: ROWS.join() },
    'warm-up-jobs': { type: 'string', default: '4000' },
    seconds: { type: 'string', default: '60' },
    wait: { type: 'string', default: '90' },
  },
});
requireLinux();
const count = positive('rounds', values.rounds);
const warmUps = Math.ceil(positive('warm-up-jobs', values['warm-up-jobs']));
const seconds = positive('seconds', values.seconds);
const wait = positive('wait', values.wait);
const rows = chosen('rows', values.rows, ROWS);
const ours = kontiki(THIS_BUILD);
const peers = values.peer.map(name => JOB_PEERS.get(name)?.() ?? kontiki(otherBuild(name, PEERS)));

const results: Pair[][][] = [];
if (rows.includes('lateness')) results.push(await inTurn(trial => lateness(trial, warmUps)));
if (rows.includes('crash')) results.push(await sideBySide(trial => crash(trial, wait)));
if (rows.includes('rest')) results.push(await sideBySide(trial => rest(trial, seconds)));
console.log(`\nKontiki: ${ours.description}`);
for (const [i, name] of values.peer.entries()) {
  const rounds = merged(results.map(byPeer => byPeer[i]!));
  console.log(`\n${name}: ${peers[i]!.description}\n\n${tableOf(name, rounds)}`);
}
printJoined();

/** Compares joinCluster() with the other schedulers, from the same rounds. */
function printJoined(): void {
  const roundsOf = (peer: number) => merged(results.map(byPeer => byPeer[peer]!));
  const joined = values.peer.indexOf('joined');
  if (joined === -1) return;
  for (const [i, name] of values.peer.entries()) {
    if (!/^(bullmq|pg-boss)/.test(name)) continue;
    const rounds = roundsOf(i).map(
      ([, theirs], round): Pair => [roundsOf(joined)[round]![1], theirs],
    );
    console.log(`\nKontiki with joinCluster() and PostgreSQL\n\n${tableOf(name, rounds)}`);
  }
}

function inTurn(row: Row): Promise<Pair[][]> {
  const sideOf = (system: JobSystem) => {
    let round = 0;
    return () => measure(system, row, round++);
  };
  return pairedRounds(count, [sideOf(ours), ...peers.map(sideOf)]);
}

/** For rows that mostly wait. Returns the rounds of each peer. */
async function sideBySide(row: Row): Promise<Pair[][]> {
  const rounds: Figures[][] = [];
  for (let round = 0; round < count; round++) {
    console.error(`round ${round + 1} of ${count}, side by side`);
    rounds.push(await Promise.all([ours, ...peers].map(system => measure(system, row, round))));
  }
  return peers.map((_, i) => rounds.map(round => [round[0]!, round[i + 1]!]));
}

async function measure(system: JobSystem, row: Row, round: number): Promise<Figures> {
  await using testbed = new Testbed();
  return await row({ testbed, workers: await system.start(testbed), phase: (round + 0.5) / count });
}

/** Joins the rounds of several rows. */
function merged(byRow: readonly Pair[][]): Pair[] {
  const figuresOf = (round: number, side: 0 | 1): Figures =>
    Object.assign({}, ...byRow.map(rounds => rounds[round]![side]));
  return byRow[0]!.map((_, round) => [figuresOf(round, 0), figuresOf(round, 1)]);
}
