// A shop in three processes that need nothing but each other: an order is charged once, whichever process is
// asked and however often, each knows where the others are, and one of them makes the report at night.
//
//   npm pack /path/to/kontiki
//   npm install ./kontiki-*.tgz fastify
//   node server.mjs 1          in three terminals, with 2 and 3 in the others
//   curl -X POST localhost:8001/orders/A-17/pay
//
// Stop any one of them, also with kill -9: the other two go on.

import { appendFile } from 'node:fs/promises';
import Fastify from 'fastify';
import { joinCluster } from 'kontiki';

const id = Number(process.argv[2]);
const { FOLDER = '.', PORT = 8000 + id, REPORT = '0 3 * * *' } = process.env;
const { PEERS = '127.0.0.1:7001,127.0.0.1:7002,127.0.0.1:7003' } = process.env;

/** What all three agree on. */
class Payments {
  charges = new Map();

  apply({ order, charge }) {
    if (this.charges.has(order)) throw new Error(`${order} is paid already`);
    this.charges.set(order, charge);
  }

  snapshot() {
    return this.charges;
  }

  restore(charges) {
    this.charges = charges;
  }
}

const peers = PEERS.split(',');
const node = await joinCluster({
  name: 'shop',
  machine: new Payments(),
  dataDir: `${FOLDER}/data-${id}`,
  peers,
  address: peers[id - 1],
});
await node.ready;

const app = Fastify();

app.post('/orders/:order/pay', async (request, reply) => {
  const { order } = request.params;
  const lock = await node.lock(`order/${order}`, { waitMs: 10_000 });
  try {
    const paid = await node.read(({ charges }) => charges.get(order));
    if (paid !== undefined) return reply.code(409).send({ error: 'paid already', charge: paid });
    const charge = await chargeCard(order, lock);
    await node.propose({ order, charge }, { lock });
    return { charge };
  } finally {
    await lock.release();
  }
});

/** The bank. It should get the order as its idempotency key, in case this process dies after the call. */
async function chargeCard(order, { token, signal }) {
  signal.throwIfAborted();
  await appendFile(`${FOLDER}/bank.txt`, `${order} charged, token ${token}\n`);
  return `charge-${token}`;
}

const instances = node.map('instances');
app.get('/instances', async () => Object.fromEntries(await instances.entries()));

const times = { cron: REPORT, timeZone: 'Europe/Berlin' };
node.schedule('report', times, async run => {
  const orders = await node.read(({ charges }) => charges.size);
  await appendFile(`${FOLDER}/reports.txt`, `${run.key}: ${orders} orders\n`);
});

const url = await app.listen({ port: Number(PORT), host: '127.0.0.1' });
await instances.set(String(id), url);
console.log(`serves at ${url}`);

process.once('SIGTERM', async () => {
  await app.close();
  await node.close();
  process.exit();
});
