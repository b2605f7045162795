// Bundles the program of a node's thread into one string. As a part of the library's code, it survives a user's bundler.

import { join } from 'node:path';
import { build } from 'esbuild';
import { root } from '../lib.mjs';

/** LMDB's binary, which locks the data directory, is looked up from the module that has started the thread. */
const PROLOGUE = `'use strict';
const threadMeta = { url: require('node:worker_threads').workerData.moduleUrl };`;

/**
 * @param {import('esbuild').BuildOptions} options
 * @returns {Promise<{ source: string, inputs: string[] }>} `inputs` are the bundled files, relative to the root
 */
export async function buildThreadSource(options) {
  const { outputFiles, metafile } = await build({
    ...options,
    absWorkingDir: root,
    entryPoints: [join(root, 'src/library/entry/thread.ts')],
    // A string has no folder from which it could find a package.
    external: ['msgpackr-extract'],
    define: { ...options.define, 'import.meta': 'threadMeta' },
    banner: { js: PROLOGUE },
    bundle: true,
    write: false,
    metafile: true,
    minifyWhitespace: true,
    minifySyntax: true,
    format: 'cjs',
    platform: 'node',
    target: 'node26',
    logLevel: 'error',
  });
  return { source: outputFiles[0].text, inputs: Object.keys(metafile.inputs) };
}
