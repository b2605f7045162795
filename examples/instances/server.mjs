// A web service with any number of replicas, of which one makes the invoices. The files beside it run it under
// Kubernetes, Compose and PM2. With PEERS the replicas find each other by that name in DNS, otherwise by a directory.
// To try it: mkdir checkpoint; SECRET='at least 16 characters' node server.mjs

// Process 1 of a container ignores signals that have no handler, so the handlers come before the imports.
let stop = () => process.exit();
for (const signal of ['SIGTERM', 'SIGINT']) process.on(signal, () => stop());

const { default: fastify } = await import('fastify');
const { backupDirectory, dnsInstances, localInstances, tcpTransport } = await import('kontiki');
const { fastifyKontiki } = await import('kontiki/fastify');

const { PEERS, SECRET, SECRET_FILE, ZONE, CHECKPOINT_DIR = 'checkpoint' } = process.env;
const { HOST = '127.0.0.1', PORT = 3000, CRON = '0 3 * * *' } = process.env;

// The plugin adds /ready and /live. It waits neither for DNS nor for the cluster.
const app = fastify({ logger: true });
await app.register(fastifyKontiki, {
  cluster: 'orders',
  instances: PEERS ? dnsInstances(PEERS, 7000) : localInstances('.instances'),
  zone: ZONE,
  transport: tcpTransport({ secret: SECRET_FILE ? { file: SECRET_FILE } : SECRET }),
  anyReplicaCount: true,
  stateOnEveryInstance: true,
  checkpoint: { store: backupDirectory(CHECKPOINT_DIR), requireLease: true },
});
const node = app.kontiki;
node.closed.catch(() => process.exit(1));

node.schedule('invoices', { cron: CRON, drainMs: 20_000 }, run => {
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
// Finishes the open requests and the running jobs, and then hands this instance's vote to another.
stop = () => app.close().then(() => process.exit());
// PM2 waits for this message before it stops an old process.
app.kontikiReadiness.whenReady.then(isReady => isReady && process.send?.('ready'));
