// The library for loaders whose require() takes no ES module, such as Jest's. Node's own require() and bundlers get the
// ES modules (see `exports` in package.json), and so the same classes as `import`.

import { writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { root } from '../lib.mjs';
import { bundle } from './client-bundles.mjs';
import { sourceOf } from './entry-source.mjs';

/**
 * Writes one bundle that all entry points share, so that each class exists once, and a small file for each entry point.
 * An entry point is evaluated when it is required: `kontiki` loads without NestJS.
 *
 * @param {string} dist
 * @param {string[]} entries such as `node/index`
 * @param {import('esbuild').BuildOptions} options
 */
export async function buildCommonJsLibrary(dist, entries, options) {
  const loaders = entries.map(
    entry => `exports['${entry}'] = () => require('./${sourceOf(entry)}.ts');`,
  );
  await bundle({
    ...options,
    stdin: { contents: loaders.join('\n'), resolveDir: join(root, 'src'), sourcefile: 'all.cjs' },
    outfile: join(dist, 'shared/library.cjs'),
    format: 'cjs',
    minifySyntax: false,
  });
  for (const entry of entries) {
    const code = `module.exports = require('../shared/library.cjs')['${entry}']();\n`;
    writeFileSync(join(dist, `${entry}.cjs`), code);
    writeFileSync(join(dist, `${entry}.d.cts`), typesOf(`./${basename(entry)}.js`));
  }
}

/**
 * Refers to the declarations of the ES module, because a second copy of a class with private fields is another type.
 * With `module: node16`, TypeScript resolves such an import but reports it.
 */
function typesOf(module) {
  return `// @ts-ignore\nexport * from '${module}';\n`;
}
