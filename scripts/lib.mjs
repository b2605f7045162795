// What the other scripts share: finding out whether dependencies and build are there, and running
// commands so that their output and exit code pass through.

import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

export const root = dirname(dirname(fileURLToPath(import.meta.url)));

/** TypeScript 7. The package `typescript` is TypeScript 6, which also has a `tsc` (docs/adr/0007). */
export const TSC = join(root, 'node_modules/@typescript/native/bin/tsc');

const NODE_MIN = packageJson().engines.node.replace('>=', '');
if (process.versions.node.localeCompare(NODE_MIN, 'en', { numeric: true }) < 0) {
  console.error(
    `Kontiki needs Node ${NODE_MIN} or newer, but this is Node ${process.versions.node}. Upgrade Node, and run the command again.`,
  );
  process.exit(1);
}

/** Scripts read the name of the tarball from the output of `npm pack`. */
const TO_STDERR = { stdio: ['ignore', 2, 2] };

/** Prints the usage and ends this process, if its arguments ask for help. */
export function answerHelp(usage) {
  if (!process.argv.some(word => word === '--help' || word === '-h')) return;
  console.log(usage);
  process.exit(0);
}

/** Ends this process with the usage, if one of its arguments is not among the `known` words. */
export function refuseUnknown(known, usage) {
  const unknown = process.argv.slice(2).filter(word => !known.includes(word));
  if (unknown.length === 0) return;
  console.error(`Unknown argument: ${unknown.join(', ')}\n\n${usage}`);
  process.exit(64);
}

/** Runs a command in the project; ends this process with its code when it fails. */
export function run(command, args, options = {}) {
  const { status, signal, error } = spawnSync(command, args, {
    cwd: root,
    stdio: 'inherit',
    ...options,
  });
  if (error) {
    console.error(`${command}: ${error.message}`);
    process.exit(1);
  }
  if (status !== 0) process.exit(status ?? (signal === 'SIGINT' ? 130 : 1));
}

export function bin(name) {
  return join(root, 'node_modules', '.bin', name);
}

/** @returns {boolean} false after an installation with NODE_ENV=production, too */
export function hasTools() {
  return existsSync(join(root, 'node_modules', 'esbuild'));
}

/** Installs the locked dependencies unless they are there and as new as the lock file. */
export function ensureInstalled() {
  const marker = join(root, 'node_modules', '.package-lock.json');
  const lock = join(root, 'package-lock.json');
  const isCurrent = existsSync(marker) && statSync(marker).mtimeMs >= statSync(lock).mtimeMs;
  if (isCurrent && hasTools()) return;
  console.error('Installing dependencies …');
  // Not `npm ci`: it insists on the entries of every platform's optional packages, and a lock file
  // written against a registry that lacks some of them has none. Versions are the locked ones.
  const quiet = ['--no-save', '--no-audit', '--no-fund', '--loglevel=error'];
  // Under `npm pack --dry-run` or `npm install --global --omit=dev` this npm inherits those settings.
  const here = ['--include=dev', '--include=optional', '--no-global', '--no-dry-run', '--no-json'];
  run('npm', ['install', '--ignore-scripts', ...quiet, ...here], TO_STDERR);
}

/** @returns {boolean} whether dist/ is newer than all that it is made from */
export function isBuilt() {
  const marker = join(root, 'dist', '.built');
  const sources = ['src', 'ui', 'scripts'].map(folder => newest(join(root, folder)));
  return existsSync(marker) && statSync(marker).mtimeMs > Math.max(...sources);
}

export function ensureBuilt() {
  if (isBuilt()) return;
  console.error('Building …');
  run(process.execPath, [join(root, 'scripts', 'build.mjs')], TO_STDERR);
}

export function packageJson() {
  return JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
}

function newest(dir) {
  let latest = 0;
  for (const entry of readdirSync(dir, { withFileTypes: true })) {
    const path = join(dir, entry.name);
    const time = entry.isDirectory() ? newest(path) : statSync(path).mtimeMs;
    latest = Math.max(latest, time);
  }
  return latest;
}
