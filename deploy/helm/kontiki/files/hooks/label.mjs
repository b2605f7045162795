// Labels the existing pods with the name of their cluster.

import { call, pod } from './api.mjs';

const [cluster, ...pods] = process.argv.slice(2);
const metadata = { labels: { 'kontiki/cluster': cluster } };
for (const name of pods) await call('PATCH', pod(name), { metadata });
