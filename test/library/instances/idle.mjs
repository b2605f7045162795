// Says what this process costs at rest: with a folder as an instance, without one as it is.

import { existsSync, readFileSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';

const [folder, kind] = process.argv.slice(2);
const SECONDS = 60;
/** The last one is measured. Memory grows for ten minutes or more, while V8 optimizes the code. */
const MINUTES = Number(process.env.KONTIKI_IDLE_MINUTES ?? 2);
const stopServing = kind === 'serving' ? await serve() : null;
let node = null;
if (folder) {
  const { createNode, localInstances, tcpTransport } = await import('kontiki');
  const transport = tcpTransport({ secret: 'the secret of this test' });
  node = await createNode({ instances: localInstances(folder), transport });
  node.schedule('nightly', { cron: '0 3 * * *' }, () => {});
  await node.ready;
}
await pause((MINUTES * 60 - SECONDS) * 1000);
const before = process.cpuUsage();
await pause(SECONDS * 1000);
const { user, system } = process.cpuUsage(before);
const { votes } = node?.instances.find(({ id }) => id === node.id) ?? {};
const percentOfCore = Number(((user + system) / SECONDS / 1e4).toFixed(2));
// The resident size includes pages of Node.js itself, which all processes share.
const status = existsSync('/proc/self/status') ? readFileSync('/proc/self/status', 'utf8') : '';
const privateMB = Math.round(Number(/RssAnon:\s*(\d+)/.exec(status)?.[1]) * 1024e-6);
console.log(
  JSON.stringify({
    votes,
    leads: node?.isLeader,
    percentOfCore,
    privateMB,
    rssMB: Math.round(process.memoryUsage.rss() / 1e6),
  }),
);
// The others are still measuring.
await pause(15_000);
await node?.close();
await stopServing?.();

/** A small web service that is asked five times a second, and makes no call to its node. */
async function serve() {
  const { default: fastify } = await import('fastify');
  const { get } = await import('node:http');
  const app = fastify().get('/', () => ({ at: Date.now() }));
  const url = await app.listen({ host: '127.0.0.1', port: 0 });
  const asking = setInterval(() => get(url, answer => answer.resume()), 200);
  return async () => {
    clearInterval(asking);
    await pause(1000);
    await app.close();
  };
}
