import { joinCluster } from 'kontiki';
// For a postgres:// store. The standalone output has only the packages that are imported.
import 'pg';
import { sendInvoices } from './invoices.js';

export const node = await joinCluster({ name: 'orders' });
node.schedule('invoices', '0 3 * * *', run => sendInvoices(run.key));
