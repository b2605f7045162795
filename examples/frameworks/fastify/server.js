import fastify from 'fastify';
import { fastifyKontiki } from 'kontiki/fastify';
import { sendInvoices } from './invoices.js';

const { HOST = '127.0.0.1', PORT = 3000 } = process.env;

const app = fastify({ logger: true });
await app.register(fastifyKontiki, { name: 'orders' });
app.kontiki.schedule('invoices', '0 3 * * *', run => sendInvoices(run.key));

await app.listen({ host: HOST, port: Number(PORT) });
