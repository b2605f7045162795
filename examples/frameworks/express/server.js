import express from 'express';
import { joinCluster } from 'kontiki';
import { serveRequests } from 'kontiki/app';
import { sendInvoices } from './invoices.js';

const { HOST = '127.0.0.1', PORT = 3000 } = process.env;

const node = await joinCluster({ name: 'orders' });
node.schedule('invoices', '0 3 * * *', run => sendInvoices(run.key));
await serveRequests(node);

const app = express();
app.get('/', (_, response) => response.send('orders'));
app.listen(Number(PORT), HOST);
