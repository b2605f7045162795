// One node of bench/embedded.ts. The node that is elected runs the loads and prints their rates.

import { setTimeout as pause } from 'node:timers/promises';

const plan = JSON.parse(process.argv[2]);
const { createNode, fileStorage, tcpTransport } = await import(plan.library);
let applied = 0;
const node = await createNode({
  id: plan.id,
  peers: Object.fromEntries(plan.addresses.map((address, i) => [i + 1, address])),
  machine: {
    apply: () => ++applied,
    snapshot: () => applied,
    restore: count => void (applied = count),
  },
  storage: fileStorage(plan.directory),
  transport: tcpTransport(),
});
// JSON, as users have it by default, adds two quotes.
const command = 'x'.repeat(plan.commandBytes - 2);

async function rate(inFlight) {
  const [from, before] = [performance.now(), applied];
  const proposer = async () => {
    while (performance.now() - from < 1000 * plan.seconds) await node.propose(command);
  };
  await Promise.all(Array.from({ length: inFlight }, proposer));
  return (1000 * (applied - before)) / (performance.now() - from);
}

while (!node.isLeader) await pause(100);
const rates = [];
for (const inFlight of plan.inFlight) rates.push(await rate(inFlight));
console.log(JSON.stringify(rates));
