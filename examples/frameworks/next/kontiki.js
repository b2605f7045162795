import { joinCluster } from 'kontiki';
import { sendInvoices } from './invoices.js';

export const node = await joinCluster({ name: 'orders' });
node.schedule('invoices', '0 3 * * *', run => sendInvoices(run.key));
