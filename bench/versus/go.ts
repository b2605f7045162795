// Builds the Go programs of the benchmarks.

import { spawnSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';

const root = join(import.meta.dirname, '../..');

/** The path of the program. Ends the process when Go is missing or fails. Paths are from the repository's root. */
export function builtByGo(name: string, source: string, module: string): string {
  const program = join(root, 'node_modules/.cache', name);
  const options = { cwd: join(root, module), stdio: 'inherit' } as const;
  if (
    spawnSync('go', ['build', '-o', program, ...goFiles(join(root, source))], options).status === 0
  )
    return program;
  console.error(
    `This benchmark needs Go, to build ${source}. "npm run bench -- server --peer etcd" needs none.`,
  );
  process.exit(69);
}

/** Go builds a directory only inside its module, but a list of files anywhere. */
function goFiles(source: string): string[] {
  if (source.endsWith('.go')) return [source];
  return readdirSync(source)
    .filter(name => name.endsWith('.go'))
    .map(name => join(source, name));
}
