// A web service in any number of copies, of which one makes the invoices. The files beside it run it under
// Kubernetes, compose and PM2. With PEERS the copies find each other by that name in DNS, else by a directory.

import fastify from 'fastify';
import { dnsInstances, localInstances, tcpTransport } from 'kontiki';
import kontiki from './fastify-kontiki.mjs';

const { PEERS, SECRET, ZONE, HOST = '127.0.0.1', PORT = 3000, CRON = '0 3 * * *' } = process.env;

// A new pod waits until DNS lists it.
const app = fastify({ logger: true, pluginTimeout: 70_000 });
await app.register(kontiki, {
  cluster: 'orders',
  instances: PEERS ? dnsInstances(PEERS, 7000) : localInstances('.instances'),
  zone: ZONE,
  transport: tcpTransport({ secret: SECRET }),
});

app.kontiki.schedule('invoices', { cron: CRON }, run => {
  app.log.info(`making ${run.key}`);
});

for (const signal of ['SIGTERM', 'SIGINT'])
  process.once(signal, () => app.close().then(() => process.exit()));
app.kontiki.closed.catch(() => process.exit(1));
await app.listen({ host: HOST, port: Number(PORT) });
// PM2 waits for this message. A node that is closed before it is ready sends none.
app.kontiki.ready.then(
  () => process.send?.('ready'),
  () => {},
);
