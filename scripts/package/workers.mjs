// The entry points of the command line's worker threads, for esbuild. The modules that start them look in dist/shared.

import { basename, join } from 'node:path';
import { root } from '../lib.mjs';

export const WORKERS = [
  'src/cli/sim/sim-worker.ts',
  'src/etcd/server/backup/scheduled/verify-worker.ts',
  'src/etcd/server/access/password-worker.ts',
].map(file => ({ in: join(root, file), out: `shared/${basename(file, '.ts')}` }));
