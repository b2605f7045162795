// The hash of the files that a check depends on. A check that has passed with the same hash need not run again.

import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import { root } from '../lib.mjs';

/** Inputs of every check. */
const COMMON = ['package.json', 'package-lock.json', 'vitest.config.ts', '.ci/install'];
const RECORDS = /^\.ci\/.*\.json$/;
const UNIT_TEST = /^src\/.*\.test\.ts$/;
const CODE = /\.[cm]?[jt]sx?$/;
/** A quoted path, such as that of an import or of a page that a test reads. */
const PATH = /['"`]([\w./-]+\.\w+)['"`]/g;

/**
 * @param {string} [directory]
 * @returns {string[] | null} the files that git does not ignore, or null outside of a repository
 */
export function projectFiles(directory = root) {
  const args = ['ls-files', '-z', '--cached', '--others', '--exclude-standard'];
  const options = { cwd: directory, encoding: 'utf8', maxBuffer: 2 ** 26 };
  const { status, stdout } = spawnSync('git', args, options);
  if (status !== 0) return null;
  const paths = [...new Set(stdout.split('\0'))];
  return paths.filter(path => path !== '' && existsSync(join(directory, path))).sort();
}

/**
 * @typedef {object} Inputs
 * @property {readonly string[]} paths The beginnings of paths, such as `src/core/raft/`. They do not match the tests in src/.
 * @property {readonly string[]} programs Tests and scripts. They are inputs, and so are the files outside of src/ that
 *   they import or name, directly or not.
 * @property {string} [settings] Anything else that the result depends on.
 */

/**
 * @param {Inputs} inputs
 * @param {string} [directory]
 * @returns {string | null} null if the inputs are in doubt: without git, or if a declared path matches no file
 */
export function hashOfInputs({ paths, programs, settings = '' }, directory = root) {
  const files = projectFiles(directory);
  if (files === null || unmatched([...paths, ...programs], files).length > 0) return null;
  const declared = files.filter(
    file => !UNIT_TEST.test(file) && [...COMMON, ...paths].some(path => file.startsWith(path)),
  );
  const all = new Set([...declared, ...withReferences(programs, new Set(files), directory)]);
  const hash = createHash('sha256').update(settings);
  for (const file of [...all].filter(file => !RECORDS.test(file)).sort()) {
    const bytes = readFileSync(join(directory, file));
    hash.update(`\0${file}\0${bytes.length}\0`).update(bytes);
  }
  return hash.digest('hex').slice(0, 32);
}

/**
 * @param {readonly string[]} paths
 * @param {readonly string[]} files
 * @returns {string[]} the paths that no file begins with
 */
export function unmatched(paths, files) {
  return paths.filter(path => !files.some(file => file.startsWith(path)));
}

function withReferences(programs, files, directory) {
  const found = new Set(programs);
  for (const file of found) {
    if (!CODE.test(file)) continue;
    for (const [, path] of readFileSync(join(directory, file), 'utf8').matchAll(PATH)) {
      for (const named of [posix.join(posix.dirname(file), path), path])
        if (files.has(named) && !named.startsWith('src/')) found.add(named);
    }
  }
  return found;
}
