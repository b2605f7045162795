// One replica of a service, for `replicas.ts`. It runs a job each second, and reports its events to the parent process.

import { randomUUID } from 'node:crypto';
import { createRequire } from 'node:module';
import { mock } from 'node:test';
import { setTimeout as pause } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';

const HOUR_MS = 3_600_000;
const { library, options } = JSON.parse(process.argv[2]);
const report = (what, more) => process.connected && process.send({ what, ...more });
const log = text => report('log', { text });

const { joinCluster } = await import(pathToFileURL(library).href);
const logger = { info() {}, warn: log, error: log };
const node = await joinCluster({ name: 'shop', logger, ...options });
node.schedule('tick', '* * * * * *', run => report('run', { key: run.key }));
node.schedules.handle('mail', run => report('mail', { key: run.id }));
node.ready.then(
  () => report('ready'),
  () => {},
);
const orders = node.map('orders');

const remind = (key, inMs = 24 * HOUR_MS) =>
  node.schedules.upsert(key, {
    handler: 'mail',
    at: Date.now() + inMs,
    data: { user: randomUUID(), order: randomUUID() },
  });

/** A request of the service. It sets a key, stores two reminders and cancels one, and takes a lock. */
async function order(key) {
  const step = async (what, call) => {
    const startedAt = Date.now();
    await call();
    report(what, { key, tookMs: Date.now() - startedAt });
  };
  await step('set', () => orders.set(key, true));
  await step('stored', () => remind(key));
  await remind(`cancelled/${key}`);
  await step('cancelled', () => node.schedules.remove(`cancelled/${key}`));
  await step('locked', async () => (await node.lock(key)).release());
}

const calls = {
  remind,
  problems: () => node.health().problems.map(({ name }) => name),
  isLeader: () => node.isLeader,
  voters: () => node.instances.filter(({ votes }) => votes).length,
  checkpoints: () => node.metrics().checkpoints,
  format: () => node.clusterFormat,
  /** The messages to PostgreSQL in the next `ms`. */
  async roundTrips(ms) {
    const { prototype } = createRequire(`${process.cwd()}/`)('pg').Client;
    const query = mock.method(prototype, 'query').mock;
    await pause(ms);
    query.restore();
    return query.callCount();
  },
  async remindMany(count) {
    for (let done = 0; done < count; done += 100)
      await Promise.all(Array.from({ length: 100 }, () => remind(`reminder/${randomUUID()}`)));
  },
  async lock(name, options) {
    await (await node.lock(name, options)).release();
  },
  async hold(name, options) {
    const lock = await node.lock(name, options);
    lock.signal.addEventListener('abort', () => report('lost', { key: name }));
  },
  async state() {
    const schedules = (await node.schedules.list()).map(({ name }) => name);
    return { keys: [...(await orders.entries())].map(([key]) => key), schedules };
  },
  takeOrders() {
    void (async () => {
      for (;;) {
        await order(randomUUID()).catch(({ code, message }) => {
          report('failed', { key: code, text: message });
        });
        await pause(250);
      }
    })();
  },
};

process.on('message', async ({ id, name, args }) => {
  try {
    report('answer', { id, value: await calls[name](...args) });
  } catch ({ code, message }) {
    report('answer', { id, text: `${code}: ${message}` });
  }
});
process.on('disconnect', () => process.exit(1));
report('started');
