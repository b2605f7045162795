// Checks of flags, programs and packages before the first round. A failed check ends the process with a message.

import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';

const USAGE = 64;
const UNAVAILABLE = 69;

/** The names in a comma-separated flag. */
export function chosen<T extends string>(flag: string, text: string, names: readonly T[]): T[] {
  const given = text.split(',') as T[];
  if (given.every(name => names.includes(name))) return names.filter(name => given.includes(name));
  return fail(USAGE, `--${flag} takes any of ${names.join()}, not ${JSON.stringify(text)}.`);
}

/** The absolute path of a --peer that is not one of `names`. */
export function otherBuild(peer: string, names: readonly string[]): string {
  if (peer.endsWith('.js') && existsSync(peer)) return resolve(peer);
  return fail(
    USAGE,
    `--peer is ${names.join(', ')}, or the dist/node/index.js of another build, not ${JSON.stringify(peer)}.`,
  );
}

export function requireLinux(): void {
  if (process.platform !== 'linux') fail(UNAVAILABLE, 'This benchmark needs Linux, to read /proc.');
}

export function programVersion(program: string | undefined, debianPackage: string): string {
  const output = program && spawnSync(program, ['--version'], { encoding: 'utf8' }).stdout;
  return (
    output?.match(/\d+(\.\d+)+/)?.[0] ??
    fail(
      UNAVAILABLE,
      `A peer's server is missing. Install it (on Debian: apt-get install ${debianPackage}), or choose other peers with --peer.`,
    )
  );
}

/** Installs the packages of this folder unless this one has its pinned version. Returns its name and version. */
export function requirePackage(name: string): string {
  const pinned = manifestOf('.')!.dependencies[name];
  if (manifestOf(`node_modules/${name}`)?.version.replace(/^v/, '') !== pinned) {
    console.error('Installing the packages of bench/peers …');
    const args = ['install', '--prefix', '.', '--no-save', '--no-audit', '--no-fund'];
    const { status } = spawnSync('npm', args, {
      cwd: import.meta.dirname,
      stdio: ['ignore', 2, 2],
    });
    if (status !== 0) fail(UNAVAILABLE, '"npm install" has failed in bench/peers.');
  }
  return `${name} ${pinned}`;
}

function manifestOf(
  folder: string,
): { version: string; dependencies: Record<string, string> } | null {
  const path = join(import.meta.dirname, folder, 'package.json');
  return existsSync(path) ? JSON.parse(readFileSync(path, 'utf8')) : null;
}

function fail(code: number, message: string): never {
  console.error(message);
  process.exit(code);
}
