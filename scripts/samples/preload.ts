// Writes test/compat/samples/preload-1: the data directory of an application under the preload of 0.10, without a backup.
//
//   npx tsx scripts/samples/preload.ts

import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import {
  freePorts,
  removeDirectory,
  temporaryDirectory,
} from '../../test/support/process-ports.ts';
import { pack } from '../../test/support/stored/archive.ts';
import {
  call,
  installApplication,
  OTHER_IDS,
  PROVIDER_IDS,
  startPreloaded,
} from '../../test/support/stored/preload-data.ts';
import { root } from '../lib.mjs';

const folder = temporaryDirectory();
try {
  const cwd = join(folder, 'old');
  mkdirSync(cwd);
  await installApplication(folder);
  const [port] = (await freePorts(1)) as [number];
  const program = await startPreloaded('346d8cb', cwd, { PORT: `${port}` });
  for (const id of [...PROVIDER_IDS, ...OTHER_IDS]) await call(port, 'add', id);
  await program.kill('SIGTERM');
  const into = join(root, 'test/compat/samples/preload-1');
  mkdirSync(into, { recursive: true });
  pack(join(cwd, 'node'), join(into, 'library.tar.br'));
} finally {
  removeDirectory(folder);
}
process.exit(0);
