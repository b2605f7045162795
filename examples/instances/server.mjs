// A web service with any number of replicas, of which one makes the invoices. The files beside it run it under
// Kubernetes, Compose and PM2, and set the KONTIKI_* variables for that. To try it on one machine:
//   NODE_ENV=development node server.mjs

import fastify from 'fastify';
import { fastifyKontiki } from 'kontiki/fastify';

const { HOST = '127.0.0.1', PORT = 3000, CRON = '0 3 * * *' } = process.env;

// The plugin adds /ready and /live, and closes the application on SIGTERM. It waits neither for DNS nor for the cluster.
const app = fastify({ logger: true });
await app.register(fastifyKontiki, { name: 'orders' });
const node = app.kontiki;
node.closed.catch(() => process.exit(1));

node.schedule('invoices', CRON, run => {
  app.log.info(`making ${run.key}`);
});

// This route works whatever the cluster does. The two for settings fail while it has no leader.
app.get('/', () => ({ service: 'orders' }));
const settings = node.map('settings');
app.get('/settings/:key', async ({ params }) => ({ value: await settings.get(params.key) }));
app.put('/settings/:key', async ({ params, body }, reply) => {
  await settings.set(params.key, body);
  return reply.code(204).send();
});

await app.listen({ host: HOST, port: Number(PORT) });
// PM2 waits for this message before it stops an old process.
app.kontikiReadiness.whenReady.then(isReady => isReady && process.send?.('ready'));
