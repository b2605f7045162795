import express from 'express';
import { joinCluster, readiness } from 'kontiki';
import { sendInvoices } from './invoices.js';

const { HOST = '127.0.0.1', PORT = 3000 } = process.env;

const node = await joinCluster({ name: 'orders' });
node.schedule('invoices', '0 3 * * *', run => sendInvoices(run.key));
const probe = readiness(node);

const app = express();
app.get('/ready', (_, response) => response.sendStatus(probe.isReady ? 200 : 503));
app.listen(Number(PORT), HOST);
