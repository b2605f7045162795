// Creates each Secret NAME/KEY with a random value, unless it exists. It has no labels, so Argo CD does not prune it.

import { randomBytes } from 'node:crypto';
import { call, secrets } from './api.mjs';

for (const secret of process.argv.slice(2)) {
  const [name, key] = secret.split('/');
  const stringData = { [key]: randomBytes(24).toString('hex') };
  await call('POST', secrets, { metadata: { name }, stringData });
}
