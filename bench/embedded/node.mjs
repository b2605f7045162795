// One node of bench/embedded.ts. The node that is elected runs the loads and prints the count and duration of each.

import { setTimeout as pause } from 'node:timers/promises';

// An orderly exit lets --cpu-prof write its file.
process.on('SIGTERM', () => process.exit());
process.stdin.on('end', () => process.exit()).resume();

const plan = JSON.parse(process.argv[2]);
const { createNode, fileStorage, tcpTransport } = await import(plan.library);
let total = 0;
const node = await createNode({
  id: plan.id,
  peers: Object.fromEntries(plan.addresses.map((address, i) => [i + 1, address])),
  machine: {
    apply: command => (total += typeof command === 'string' ? 1 : command.amount),
    snapshot: () => total,
    restore: saved => void (total = saved),
  },
  storage: fileStorage(plan.directory),
  transport: tcpTransport(),
});
// JSON, as users have it by default, adds two quotes.
const text = 'x'.repeat(plan.commandBytes - 2);
const sessions = [];
let transfers = 0;

function transfer(from) {
  return { type: 'transfer', id: ++transfers, from, to: 'accounts/savings', amount: 3 };
}

/** Returns the call that one proposer repeats. */
function callOf({ kind, perSession }, proposer) {
  const account = `accounts/${proposer}`;
  if (kind === 'strings') return () => node.propose(text);
  if (kind === 'objects') return () => node.propose(transfer(account));
  const map = node.map('transfers');
  if (kind === 'maps') return () => map.set(account, transfer(account));
  const at = Math.floor(proposer / perSession);
  sessions[at] ??= node.session();
  return () => sessions[at].propose(transfer(account));
}

async function run(load) {
  const from = performance.now();
  let count = 0;
  let isOver = false;
  setTimeout(() => (isOver = true), 1000 * plan.seconds);
  const proposer = async (_, i) => {
    for (const call = callOf(load, i); !isOver; count++) await call();
  };
  await Promise.all(Array.from({ length: load.inFlight }, proposer));
  console.log(JSON.stringify([count, (performance.now() - from) / 1000]));
}

while (!node.isLeader) await pause(100);
console.log('elected');
for (const load of plan.loads) await run(load);
