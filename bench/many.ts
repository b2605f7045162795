// `npm run bench -- many [seconds | minute | rest | jobs | map | locks | state]`: schedules, maps, locks and whole states at a usual
// size and at ten times that, on three embedded nodes.

import { setTimeout as pause } from 'node:timers/promises';
import { Trio } from './many/trio.ts';

type Numbers = Record<'term' | 'commitIndex' | 'logBytes', number>;
type Turn = Record<'ms' | 'cpuMs', number>;
type Row = [
  title: string,
  usual: number,
  measure: (trio: Trio, size: number) => Promise<string>,
  settings?: object,
];

const ROWS: Record<string, Row> = {
  seconds: ['schedules of every second', 100, everySecond],
  minute: ['schedules of the same moment', 100, sameMoment],
  rest: ['schedules with distinct expressions', 1000, atRest],
  jobs: ['one-off jobs', 10_000, oneOffJobs],
  map: ['map entries for a new watch()', 10_000, watchedMap],
  locks: ['locks held', 1000, heldLocks],
  state: ['MB of whole state', 50, wholeState, { snapshotCount: 1200, trailingEntries: 100_000 }],
};

const chosen = process.argv.length > 2 ? process.argv.slice(2) : Object.keys(ROWS);
if (chosen.some(name => !Object.hasOwn(ROWS, name))) {
  console.error(`The rows are ${Object.keys(ROWS).join(', ')}.`);
  process.exit(64);
}
console.log(
  '| what | result | longest turn | in processor time | new terms |\n|---|---|---|---|---|',
);
for (const name of chosen) for (const factor of [1, 10]) await print(ROWS[name]!, factor);

async function print([title, usual, measure, settings]: Row, factor: number): Promise<void> {
  await using trio = new Trio(settings);
  await trio.ready;
  const before = await trio.atLeader<Numbers>('metrics');
  const result = await measure(trio, usual * factor);
  const turns = await trio.all<Turn>('longestTurn');
  const terms = (await trio.atLeader<Numbers>('metrics')).term - before.term;
  console.log(
    `| ${(usual * factor).toLocaleString('en')} ${title} | ${result} | ${longest(turns, 'ms')} | ${longest(turns, 'cpuMs')} | ${terms} |`,
  );
}

function longest(turns: readonly Turn[], measure: keyof Turn): string {
  const ms = Math.max(...turns.map(turn => turn[measure]));
  return ms === 0 ? 'unknown' : `${Math.round(ms)} ms`;
}

function everySecond(trio: Trio, count: number): Promise<string> {
  return scheduled(trio, count, '* * * * * *', 10);
}

function sameMoment(trio: Trio, count: number): Promise<string> {
  return scheduled(trio, count, `${new Date(Date.now() + 4000).getUTCSeconds()} * * * * *`, 3);
}

async function scheduled(
  trio: Trio,
  count: number,
  cron: string,
  seconds: number,
): Promise<string> {
  const from = Date.now() + 2500;
  await trio.all('schedule', count, cron);
  await pause(from - Date.now());
  await trio.all('watchLoop');
  await pause(1000 * (seconds + 2));
  const delays = (await trio.all<number[]>('delays', from, from + 1000 * seconds)).flat();
  return `${delays.length} runs in ${seconds} s, at most ${Math.max(...delays)} ms late`;
}

/** The figures are those of the node that needs most. Watching the event loop costs processor time, so it comes last. */
async function atRest(trio: Trio, count: number): Promise<string> {
  const cpu = async () => {
    await pause(20_000);
    return Math.max(...(await trio.all<number>('cpuPercent', 30_000))).toFixed(1);
  };
  const without = await cpu();
  const before = await trio.all<number>('heapMb');
  await trio.all('scheduleDistinct', count);
  const percent = await cpu();
  const grown = (await trio.all<number>('heapMb')).map((mb, i) => mb - before[i]!);
  await trio.all('watchLoop');
  await pause(5000);
  return `${Math.round(Math.max(...grown))} MB of heap, ${percent} % of a core at rest (${without} % without them)`;
}

/** All jobs are due before any node has their handler. Processor time is the sum of the three nodes. */
async function oneOffJobs(trio: Trio, count: number): Promise<string> {
  const cpuMs = async () => (await trio.all<number>('cpuMs')).reduce((sum, ms) => sum + ms);
  const msPerJob = async (work: () => Promise<unknown>) => {
    const from = await cpuMs();
    await work();
    return (((await cpuMs()) - from) / count).toFixed(2);
  };
  const before = await trio.all<number>('heapMb');
  const added = await msPerJob(() => trio.atLeader('addJobs', count));
  const grown = (await trio.all<number>('heapMb')).map((mb, i) => mb - before[i]!);
  await trio.all('watchLoop');
  let runs: number[] = [];
  const ran = await msPerJob(async () => {
    runs = await trio.all<number>('runJobs');
  });
  return `${Math.round(Math.max(...grown))} MB of heap, ${added} ms to add a job and ${ran} ms to run it, ${runs.join(' + ')} runs`;
}

async function watchedMap(trio: Trio, count: number): Promise<string> {
  await trio.atLeader('fillMap', count);
  await trio.all('watchLoop');
  return `${await trio.atLeader('watchMap', count)} ms`;
}

async function heldLocks(trio: Trio, count: number): Promise<string> {
  await trio.atLeader('lock', count);
  await trio.all('watchLoop');
  const before = await trio.atLeader<Numbers>('metrics');
  await pause(10_000);
  const after = await trio.atLeader<Numbers>('metrics');
  return `${Math.round((after.commitIndex - before.commitIndex) / 10)} entries a second at rest`;
}

/** Every node writes until each has a snapshot. */
async function wholeState(trio: Trio, megabytes: number): Promise<string> {
  await trio.atLeader('grow', megabytes);
  await trio.all('watchLoop');
  const pending = new Set(trio.nodes);
  const written = [performance.now()];
  const writers = trio.nodes.map(async node => {
    for (; pending.size > 0; await pause(20)) {
      if (await trio.ask(node, 'write')) written.push(performance.now());
      if (await trio.ask(node, 'hasSnapshot')) pending.delete(node);
    }
  });
  await Promise.all(writers);
  const gaps = written.slice(1).map((at, i) => at - written[i]!);
  return `at most ${Math.round(Math.max(...gaps))} ms without a write`;
}
