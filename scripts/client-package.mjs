// Makes packages/client/dist: the client and its adapter for etcd3 as a package of their own. `npm pack` runs it.

import { copyFileSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { ensureInstalled, root } from './lib.mjs';
import { noticesOf } from './package/notices.mjs';

ensureInstalled();
const { bundle, bundleTypes, emitTypes } = await import('./package/client-bundles.mjs');

const home = join(root, 'packages/client');
const dist = join(home, 'dist');
const ENTRIES = { index: 'etcd/client/index', etcd3: 'etcd/client/etcd3/index' };
const write = (name, text) => writeFileSync(join(dist, name), text);
const entriesIn = (folder, ending) =>
  Object.fromEntries(
    Object.entries(ENTRIES).map(([name, path]) => [name, join(folder, path + ending)]),
  );
const sources = entriesIn(join(root, 'src'), '.ts');

rmSync(dist, { recursive: true, force: true });
mkdirSync(dist);

const { metafile } = await bundle({
  entryPoints: sources,
  outdir: dist,
  format: 'esm',
  splitting: true,
  // Drops the comments. Names and lines come back below, so that stack traces can be read.
  minifyWhitespace: true,
  chunkNames: 'shared',
  outExtension: { '.js': '.mjs' },
});

// The code is there once, as CommonJS, which Jest needs. The ES modules only name its exports, so `import` and
// `require` have the same classes.
for (const [path, { exports }] of Object.entries(metafile.outputs)) {
  const name = basename(path, '.mjs');
  write(`${name}.js`, await asCommonJs(readFileSync(join(root, path), 'utf8')));
  if (name in ENTRIES)
    write(`${name}.mjs`, `export { ${exports.join(', ')} } from './${name}.js';\n`);
  else rmSync(join(root, path));
}

const emitted = join(dist, 'types');
emitTypes(Object.values(sources), emitted);
await bundleTypes(entriesIn(emitted, '.d.ts'), { dir: dist, chunkFileNames: 'shared.d.ts' });
rmSync(emitted, { recursive: true });
for (const name of Object.keys(ENTRIES)) write(`${name}.d.mts`, `export * from './${name}.js';\n`);

write('NOTICES.md', noticesOf(Object.keys(metafile.inputs).map(file => join(root, file))));
copyFileSync(join(root, 'LICENSE'), join(home, 'LICENSE'));

async function asCommonJs(module) {
  const contents = module.replaceAll('./shared.mjs', './shared.js');
  const { outputFiles } = await bundle({
    stdin: { contents },
    format: 'cjs',
    bundle: false,
    write: false,
  });
  // A service that is bundled as an ES module has no require().
  const text = outputFiles[0].text.replace(
    /require(\("node:[\w/]+"\))/g,
    '(process.getBuiltinModule?.$1 ?? $&)',
  );
  return `"use strict";\n${text}`;
}
