// Fetches releases of Node, npm, Bun and Deno. The npm registry carries Node as one package for each platform.

import { execFileSync } from 'node:child_process';
import { join } from 'node:path';

/**
 * @param {string} release a version, or a major version for its newest release
 * @param {string} directory
 * @returns {string} the path of the program
 */
export function fetchNode(release, directory) {
  return join(
    install(`node-${process.platform}-${process.arch}`, release, directory),
    'bin',
    'node',
  );
}

/**
 * @param {string} release
 * @param {string} directory
 * @returns {{ npm: string, npx: string }} the paths of the programs
 */
export function fetchNpm(release, directory) {
  const bin = join(install('npm', release, directory), 'bin');
  return { npm: join(bin, 'npm-cli.js'), npx: join(bin, 'npx-cli.js') };
}

/**
 * Fetches the newest release for Linux on x64.
 *
 * @param {'bun' | 'deno'} name
 * @param {string} directory
 * @returns {string} the path of the program
 */
export function fetchRuntime(name, directory) {
  return name === 'bun'
    ? join(install('@oven/bun-linux-x64', 'latest', directory), 'bin', 'bun')
    : join(install('@deno/linux-x64-glibc', 'latest', directory), 'deno');
}

function install(name, release, directory) {
  const prefix = join(directory, `${name}-${release}`);
  const quiet = ['--no-save', '--no-audit', '--no-fund', '--loglevel=error'];
  execFileSync('npm', ['install', '--prefix', prefix, ...quiet, `${name}@${release}`]);
  return join(prefix, 'node_modules', name);
}
