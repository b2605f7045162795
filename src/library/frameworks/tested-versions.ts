// The major versions of web frameworks that test/library/instances/framework-versions.proof.test.ts runs.

import { readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';

export const TESTED_VERSIONS = { NestJS: [10, 11, 12], Fastify: [4, 5] } as const;

/** The warning for an untested version of a framework. Null for a tested version, and for one that is not known, as in a bundle. */
export function versionWarning(
  framework: keyof typeof TESTED_VERSIONS,
  version: string | undefined,
): string | null {
  const tested: readonly number[] = TESTED_VERSIONS[framework];
  if (version === undefined || tested.includes(Number.parseInt(version, 10))) return null;
  return `Kontiki is tested with the major versions ${tested.join(', ')} of ${framework}, and this is ${version}. In a shutdown, the application's resources may be closed while jobs still run: await node.drainJobs() before you close them.`;
}

/** The version of the application's copy of a package, whose exports may hide its package.json. */
export function installedVersion(name: string): string | undefined {
  const { createRequire } = process.getBuiltinModule('node:module');
  const require = createRequire(resolve(process.argv[1] ?? 'package.json'));
  for (const folder of require.resolve.paths(name) ?? []) {
    try {
      return JSON.parse(readFileSync(join(folder, name, 'package.json'), 'utf8')).version;
    } catch {
      // The next folder may have the package.
    }
  }
  return undefined;
}
