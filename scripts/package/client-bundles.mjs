// The client's code and types as few files: for its own package, and for `kontiki/client` in CommonJS.

import { join } from 'node:path';
import { build } from 'esbuild';
import { rollup } from 'rollup';
import { dts } from 'rollup-plugin-dts';
import ts from 'typescript';
import { root } from '../lib.mjs';

/** @param {import('esbuild').BuildOptions} options */
export function bundle(options) {
  return build({
    absWorkingDir: root,
    bundle: true,
    platform: 'node',
    target: 'node26',
    metafile: true,
    minifySyntax: true,
    logLevel: 'error',
    ...options,
  });
}

/** Writes the declarations of these sources, and of all that they import. */
export function emitTypes(sources, outDir) {
  const more = { outDir, noCheck: true };
  const { options } = ts.getParsedCommandLineOfConfigFile(
    join(root, 'tsconfig.build.json'),
    more,
    ts.sys,
  );
  if (ts.createProgram(sources, options).emit().emitSkipped)
    throw new Error('no types were written');
}

export async function bundleTypes(input, output) {
  const types = await rollup({
    input,
    external: /^node:/,
    plugins: [dts()],
    logLevel: 'silent',
  });
  const banner = '/// <reference types="node" />\n/// <reference lib="esnext.disposable" />';
  await types.write({ format: 'es', banner, ...output });
}

/** For Jest, whose require() takes no ES module. Node's own gets the ES module, and so the same classes as import. */
export async function buildCommonJsClient(dist) {
  const entryPoints = [join(root, 'src/etcd/client/index.ts')];
  await bundle({
    entryPoints,
    outfile: join(dist, 'client/index.cjs'),
    format: 'cjs',
    packages: 'external',
  });
  await bundleTypes(join(dist, 'client/index.d.ts'), { file: join(dist, 'client/index.d.cts') });
}
