// Third parties' applications on three nodes, by the manual. Arguments choose parts, with the library or under `kontiki run`:
//   npx tsx test/platforms/applications.ts payload
//   npx tsx test/platforms/applications.ts run-ghost run-directus run-pocketbase run-prisma
// It installs them from the registry, and runs them in a network namespace with only loopback, which needs root.
// KONTIKI_APPLICATIONS names a folder that keeps the installations for the next run. After a failure the logs stay.

import { spawnSync } from 'node:child_process';
import { dirname, join, resolve } from 'node:path';
import { removeDirectory, temporaryDirectory } from '../support/process-ports.ts';
import { surviveFaults } from './applications/faults.ts';
import { PAYLOAD } from './applications/payload.ts';
import { install, type Product } from './applications/product.ts';
import { surviveUnderRun, type Unedited } from './applications/under-run.ts';
import { UNEDITED } from './applications/unedited.ts';

interface Part {
  /** The folder of its installation. */
  readonly name: string;
  install(folder: string): Promise<void> | void;
  run(folder: string): Promise<unknown>;
}

function withLibrary(product: Product): Part {
  const { name } = product;
  return {
    name,
    install: folder => install(product, folder),
    run: folder => surviveFaults(product, folder),
  };
}

function underRun(product: Unedited): [string, Part] {
  return [`run-${product.name}`, { ...product, run: folder => surviveUnderRun(product, folder) }];
}

const PARTS: Record<string, Part> = {
  payload: withLibrary(PAYLOAD),
  ...Object.fromEntries(UNEDITED.map(underRun)),
};
const INSIDE = '--inside';
const NAMESPACES = ['--net', '--pid', '--fork', '--mount-proc', '--kill-child'];

const given = process.argv.slice(2);
if (given[0] === INSIDE) {
  // Process 1 ignores a signal for which it has no listener.
  for (const signal of ['SIGTERM', 'SIGINT']) process.once(signal, () => process.exit(1));
  console.log(given[1], await PARTS[given[1]!]!.run(given[2]!));
  process.exit();
}

const chosen = given.length > 0 ? given : Object.keys(PARTS);
if (!chosen.every(name => Object.hasOwn(PARTS, name)))
  throw new Error(`the parts are ${Object.keys(PARTS).join(', ')}`);
const kept = process.env['KONTIKI_APPLICATIONS'];
const top = kept ? resolve(kept) : temporaryDirectory();
for (const name of chosen) {
  const part = PARTS[name]!;
  const folder = join(top, part.name);
  try {
    await part.install(folder);
    runIsolated(name, folder);
  } catch (error) {
    console.error(`${name} FAILED; the logs are in ${folder}`, error);
    process.exitCode = 1;
  }
}
if (!kept && process.exitCode === undefined) removeDirectory(top);

/** The part is process 1 of its namespace, so its end is that of all nodes. The environment has no proxy. */
function runIsolated(name: string, folder: string): void {
  const self = [process.execPath, '--import', 'tsx', import.meta.filename, INSIDE, name, folder];
  const script = ['sh', '-c', 'ip link set lo up && exec "$@"', 'sh', ...self];
  const env = {
    PATH: `${dirname(process.execPath)}:${process.env['PATH']}`,
    HOME: folder,
    NODE_COMPILE_CACHE: join(folder, 'compile-cache'),
  };
  const { status, error } = spawnSync('unshare', [...NAMESPACES, ...script], {
    env,
    stdio: 'inherit',
  });
  if (status !== 0) throw error ?? new Error(`the part has ended with ${status}`);
}
