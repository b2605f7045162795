// One instance of a service: a job every second, a lock in turns, and calls. All instances write into one journal.

import { appendFileSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { createNode, dnsInstances, localInstances, tcpTransport } from 'kontiki';

const { FOLDER, ADDRESS, NAME_SERVER } = process.env;
const say = (what, more) =>
  appendFileSync(
    `${FOLDER}/journal`,
    `${JSON.stringify({ what, pid: process.pid, at: Date.now(), ...more })}\n`,
  );

class Counter {
  count = 0;
  apply = () => ++this.count;
  snapshot = () => this.count;
  restore = count => void (this.count = count);
}

const node = await createNode({
  cluster: 'orders',
  machine: new Counter(),
  inMemory: true,
  address: ADDRESS,
  instances: ADDRESS
    ? dnsInstances('orders.test', Number(ADDRESS.split(':')[1]), { servers: [NAME_SERVER] })
    : localInstances(`${FOLDER}/instances`),
  transport: tcpTransport({ secret: 'the secret of this test' }),
  logger: { error: text => say('alarm', { text }) },
});
let isStopping = false;
for (const signal of ['SIGTERM', 'SIGINT']) process.on(signal, stop);
setInterval(tellState, 250);
node.schedule('tick', { cron: '* * * * * *', missed: 'run-all', ttlMs: 3000 }, run =>
  say('run', { due: run.due.getTime(), attempt: run.attempt }),
);
await node.ready;
process.send?.('ready');
const session = node.session();
await Promise.all([repeat(takeTurn), repeat(call)]);

async function stop() {
  isStopping = true;
  await node.close();
  process.exit(0);
}

function tellState() {
  const { instances, cluster, id } = node;
  const voters = instances.filter(({ votes }) => votes);
  const isJoint = node.report().raft.config.outgoing.length > 0;
  const counts = { instances: instances.length, voters: isJoint ? 0 : voters.length };
  say('state', {
    ...counts,
    cluster,
    problem: node.health().problem,
    votes: voters.some(one => one.id === id),
  });
}

async function repeat(work) {
  while (!isStopping) {
    await work().catch(error => isStopping || say('alarm', { text: error.message }));
    await pause(250);
  }
}

async function takeTurn() {
  const lock = await node.lock('turn', { ttlMs: 3000, waitMs: Number.POSITIVE_INFINITY });
  say('holds', { token: lock.token });
  await pause(30);
  if (!lock.signal.aborted) say('held', { token: lock.token });
  await lock.release();
}

async function call() {
  const since = Date.now();
  const count = await session.propose(null);
  say('call', { count, ms: Date.now() - since });
}
