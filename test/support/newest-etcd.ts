// Builds the newest releases of etcd and etcdutl from their Go modules, once a day at most.

import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

const MODULES = { etcd: 'go.etcd.io/etcd/server/v3', etcdutl: 'go.etcd.io/etcd/etcdutl/v3' };
const AGE_MS_MAX = 24 * 60 * 60 * 1000;

/** The path of the program. Throws when Go is missing or can't build it. */
export function newestEtcd(name: keyof typeof MODULES = 'etcd'): string {
  const directory = join(import.meta.dirname, '../..', 'node_modules', '.cache', name);
  const program = join(directory, name);
  if (existsSync(program) && Date.now() - statSync(program).mtimeMs < AGE_MS_MAX) return program;
  mkdirSync(directory, { recursive: true });
  console.log(`Building the newest ${name}; this takes some minutes …`);
  writeFileSync(join(directory, 'go.mod'), 'module newest\n');
  go(directory, ['get', `${MODULES[name]}@latest`]);
  go(directory, ['build', '-o', program, MODULES[name]]);
  return program;
}

function go(directory: string, args: readonly string[]): void {
  const { error, status, stderr } = spawnSync('go', args, { cwd: directory, encoding: 'utf8' });
  if (error !== undefined) throw new Error(`go does not run: ${error.message}`);
  if (status !== 0) throw new Error(`go ${args.join(' ')}: ${stderr}`);
}
