// Makes dist/: the package as it is published, and proves that the core still fits a browser.

import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { build } from 'esbuild';
import { bin, packageJson, root, run, TSC } from '../lib.mjs';
import { buildCommonJsClient } from './client-bundles.mjs';
import { buildCommonJsLibrary } from './commonjs-library.mjs';
import { buildConsolePage } from './console-page.mjs';
import { pruneDeclarations } from './declarations.mjs';
import { sourceOf } from './entry-source.mjs';
import { noticesOf } from './notices.mjs';
import { buildThreadSource } from './thread-source.mjs';
import { WORKERS } from './workers.mjs';

const CORE_GZIP_BYTES_MAX = 40 * 1000;
const dist = join(root, 'dist');
const { exports, dependencies, devDependencies, peerDependencies } = packageJson();

/** `node/index` for `./dist/node/index.js`. */
const libraries = Object.values(exports)
  .filter(({ types }) => types !== undefined)
  .map(entry => entry.default.slice('./dist/'.length, -'.js'.length));

/** lmdb becomes part of the package in the version that its private forms were tested with. */
const binaryOfLmdb = {
  name: 'binary-of-lmdb',
  setup({ onResolve }) {
    const path = join(root, 'scripts/package/lmdb-binary.mjs');
    onResolve({ filter: /^node-gyp-build-optional-packages$/ }, () => ({ path }));
  },
};

/** Those that run in users' bundles and ask where they are get an answer in CommonJS, too. */
const moduleUrl = {
  name: 'module-url',
  setup({ onLoad }) {
    const source = join(root, 'scripts/package/module-url.mjs');
    const first = `import { moduleUrl } from ${JSON.stringify(source)};`;
    onLoad({ filter: /lmdb.*\.m?js$|(system-thread|testing.seeds)\.ts$/ }, ({ path }) => {
      const text = readFileSync(path, 'utf8').replaceAll('import.meta.url', 'moduleUrl');
      return { contents: `${first}${text}`, loader: path.endsWith('.ts') ? 'ts' : 'js' };
    });
  },
};

console.error('  1/4 the web console');
const consolePage = await buildConsolePage();

const bundling = {
  external: [...Object.keys({ ...dependencies, ...peerDependencies }), 'msgpackr-extract'],
  define: {
    LMDB_VERSION: JSON.stringify(devDependencies.lmdb),
    CONSOLE_PAGE: JSON.stringify(consolePage.html),
  },
  plugins: [binaryOfLmdb, moduleUrl],
};

const thread = await buildThreadSource(bundling);
bundling.define.THREAD_SOURCE = JSON.stringify(thread.source);

console.error('  2/4 type declarations');
rmSync(dist, { recursive: true, force: true });
run(TSC, ['-p', 'tsconfig.build.json']);
for (const entry of libraries) {
  mkdirSync(join(dist, dirname(entry)), { recursive: true });
  writeFileSync(join(dist, `${entry}.d.ts`), `export * from '../types/${sourceOf(entry)}.js';\n`);
}
const declarations = readdirSync(dist, { recursive: true, encoding: 'utf8' })
  .filter(name => name.endsWith('.d.ts'))
  .map(name => join(dist, name));
pruneDeclarations(
  declarations,
  libraries.map(name => join(dist, `${name}.d.ts`)),
);

console.error('  3/4 the library and the server');
// Few files, each loaded when it is needed: a command starts in half the time of two hundred modules, and a
// node that comes back after a crash is part of the quorum that much sooner.
const { metafile } = await build({
  absWorkingDir: root,
  metafile: true,
  entryPoints: [
    ...[...libraries, 'cli/main'].map(out => ({
      in: join(root, 'src', `${sourceOf(out)}.ts`),
      out,
    })),
    ...WORKERS,
  ],
  chunkNames: 'shared/[name]-[hash]',
  outdir: dist,
  bundle: true,
  splitting: true,
  format: 'esm',
  platform: 'node',
  target: 'node26',
  ...bundling,
  logLevel: 'error',
});
// For tests that run the sources.
writeFileSync(join(dist, 'console.html'), consolePage.html);
const bundled = [...Object.keys(metafile.inputs), ...consolePage.inputs, ...thread.inputs].map(
  file => join(root, file),
);
writeFileSync(join(dist, 'NOTICES.md'), noticesOf(bundled));

await buildCommonJsClient(dist);
const commonJs = [
  'node/index',
  'testing/index',
  'stores/s3',
  'app/index',
  'sqlite/index',
  'sqlite/kysely',
  ...['fastify', 'nest', 'console'].map(name => `frameworks/${name}`),
];
await buildCommonJsLibrary(dist, commonJs, bundling);

console.error('  4/4 the playground');
// The playground, which `kontiki playground` and `kontiki demo` serve.
run(bin('vite'), ['build', '--config', join(root, 'ui/vite.config.ts'), '--logLevel', 'warn']);

const { outputFiles } = await build({
  entryPoints: [join(dist, 'raft/index.js')],
  bundle: true,
  minify: true,
  write: false,
  format: 'esm',
  platform: 'browser',
});
const size = gzipSync(outputFiles[0].contents).length;
if (size > CORE_GZIP_BYTES_MAX) {
  console.error(`kontiki/raft is ${size} bytes gzipped, more than ${CORE_GZIP_BYTES_MAX}.`);
  process.exit(1);
}
console.error(`kontiki/raft: ${(size / 1000).toFixed(1)} kB gzipped as a browser bundle`);
console.error(`the console: ${(consolePage.gzipBytes / 1000).toFixed(1)} kB gzipped`);
writeFileSync(join(dist, '.built'), '');
