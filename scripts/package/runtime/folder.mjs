// Makes the self-contained build from dist/: a folder that runs the command line on any Linux of this architecture.

import * as fs from 'node:fs';
import { join, relative } from 'node:path';
import { build } from 'esbuild';
import { packageJson, root } from '../../lib.mjs';
import { noticesOf } from '../notices.mjs';
import { addNative } from './native.mjs';

const S3 = '@aws-sdk/client-s3';
const LMDB = `node_modules/@lmdb/lmdb-linux-${process.arch}`;
const LMDB_BINARY = `${LMDB}/node.napi.glibc.node`;
/** Types, source maps, and LMDB's other binaries. */
const UNUSED = /\.([cm]?ts|map|node)$|^dist\/types$/;
/** In Kontiki's own files, these are for programs that use the library. */
const UNUSED_IN_DIST = /^dist\/.*\.cjs$/;

/** @param {string} folder is replaced */
export async function buildRuntime(folder) {
  fs.rmSync(folder, { recursive: true, force: true });
  const packages = Object.keys(packageJson().dependencies).map(name => `node_modules/${name}`);
  const isUsed = path => path === LMDB_BINARY || !(UNUSED.test(path) || UNUSED_IN_DIST.test(path));
  for (const name of ['package.json', 'LICENSE', 'dist', LMDB, ...packages])
    fs.cpSync(join(root, name), join(folder, name), {
      recursive: true,
      dereference: true,
      filter: path => isUsed(relative(root, path)),
    });
  addNative(folder, [join(root, LMDB_BINARY)]);
  await addS3Client(folder);
  // An image may run as any user.
  for (const name of ['', ...fs.readdirSync(folder, { recursive: true })]) {
    const isProgram = /^(bin\/.*|lib\/(node|ld\.so))$/.test(name);
    const path = join(folder, name);
    fs.chmodSync(path, isProgram || fs.statSync(path).isDirectory() ? 0o755 : 0o644);
  }
}

/** The SDK's packages have thousands of files, so it becomes one. */
async function addS3Client(folder) {
  const target = join(folder, 'node_modules', S3);
  const { metafile } = await build({
    stdin: { contents: `export * from '${S3}';`, resolveDir: root },
    absWorkingDir: root,
    outfile: join(target, 'index.js'),
    bundle: true,
    metafile: true,
    format: 'esm',
    platform: 'node',
    mainFields: ['module', 'main'],
    banner: {
      js: "const require = process.getBuiltinModule('node:module').createRequire(import.meta.url);",
    },
    logLevel: 'error',
  });
  const manifest = { name: S3, type: 'module', exports: './index.js' };
  fs.writeFileSync(join(target, 'package.json'), JSON.stringify(manifest));
  const bundled = Object.keys(metafile.inputs).map(file => join(root, file));
  fs.writeFileSync(join(folder, 'licenses/s3-client.md'), noticesOf(bundled));
}
