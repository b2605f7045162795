// One node of bench/many.ts in a process of its own. It does the tasks that its parent names.

import { setTimeout as pause } from 'node:timers/promises';
import { createNode, fileStorage, tcpTransport } from '../../dist/node/index.js';
import { longestTurn, watchLoop } from './turns.mjs';

const { directory, ...options } = JSON.parse(process.argv[2]);
const machine = {
  rows: [],
  apply(kilobytes) {
    for (let i = 0; i < kilobytes; i++) this.rows.push(String(i).padEnd(1000, 'row'));
  },
  snapshot: () => machine.rows,
  restore: rows => void (machine.rows = rows),
};
const node = await createNode({
  ...options,
  machine,
  storage: fileStorage(directory),
  transport: tcpTransport(),
});
const runs = [];

async function inParallel(count, work) {
  let next = 0;
  const worker = async () => {
    while (next < count) await work(next++);
  };
  await Promise.all(Array.from({ length: 128 }, worker));
}

const tasks = {
  metrics: () => ({ ...node.metrics(), isLeader: node.isLeader, term: node.driver.term }),
  watchLoop,
  longestTurn,
  schedule(count, cron) {
    const note = ({ due }) => runs.push([due.getTime(), Date.now() - due]);
    for (let i = 0; i < count; i++) node.schedule(`job ${i}`, { cron, missed: 'run-all' }, note);
  },
  async scheduleDistinct(count) {
    const weekday = (new Date().getUTCDay() + 3) % 7;
    for (let i = 0; i < count; i++) {
      const cron = `${i % 60} ${Math.floor(i / 60) % 60} ${Math.floor(i / 3600)} * * ${weekday}`;
      node.schedule(`job ${i}`, { cron }, () => {});
      // Keeps pace with the log, so that registrations do not time out on a busy machine.
      if (i % 100 === 0) await tasks.write();
    }
    const listed = () => node.schedules.list().catch(() => []);
    while ((await listed()).filter(({ nodes }) => nodes.length === 3).length < count)
      await pause(1000);
  },
  addJobs: count =>
    inParallel(count, async i => {
      const job = { handler: 'remind', data: { order: i }, at: Date.now() };
      // A busy machine may cause a timeout or an election.
      const upsert = () => node.schedules.upsert(`reminder/${i}`, job);
      await upsert().catch(() => pause(2000).then(upsert));
    }),
  async runJobs() {
    let count = 0;
    node.schedules.handle('remind', () => count++);
    while (node.inspector.scheduleCount() > 0) await pause(100);
    return count;
  },
  cpuMs() {
    const { user, system } = process.cpuUsage();
    return (user + system) / 1000;
  },
  heapMb() {
    globalThis.gc();
    return process.memoryUsage().heapUsed / 1e6;
  },
  async cpuPercent(ms) {
    const before = process.cpuUsage();
    await pause(ms);
    const { user, system } = process.cpuUsage(before);
    return (user + system) / ms / 10;
  },
  delays: (from, to) => runs.filter(([due]) => due >= from && due < to).map(([, ms]) => ms),
  fillMap: count =>
    inParallel(count, i => node.map('map').set(`key ${i}`, { i, text: 'x'.repeat(60) })),
  async watchMap(count) {
    const from = performance.now();
    let seen = 0;
    for await (const _ of node.map('map').watch()) if (++seen === count) break;
    return Math.round(performance.now() - from);
  },
  lock: count => inParallel(count, i => node.lock(`lock ${i}`)),
  async grow(megabytes) {
    for (let i = 0; i < megabytes; i++) await node.propose(1000);
  },
  hasSnapshot: () => node.report().newestSnapshot !== null,
  write: () =>
    node.propose(0).then(
      () => true,
      () => false,
    ),
};

await node.ready;
process.on('message', async ({ id, task, args }) =>
  process.send({ id, value: await tasks[task](...args) }),
);
process.on('disconnect', () => process.exit(0));
process.send({ id: 0 });
