// `npm run generate` rewrites the files that are derived from the sources. Arguments choose parts.

import { join } from 'node:path';
import { bin, ensureBuilt, ensureInstalled, root, run } from './lib.mjs';

/** The scripts of each part. */
const PARTS = {
  codecs: ['codecs.ts', 'fold-module.ts'],
  docs: ['docs.ts'],
  surface: ['surface.ts'],
};

const named = process.argv.slice(2);
const unknown = named.filter(name => !Object.hasOwn(PARTS, name));
if (unknown.length > 0) {
  console.error(
    `Unknown part ${unknown.join(', ')}. Choose from ${Object.keys(PARTS).join(', ')}.`,
  );
  process.exit(64);
}
ensureInstalled();
for (const name of named.length > 0 ? named : Object.keys(PARTS)) {
  // The surface includes the flags and routes of the built server.
  if (name === 'surface') ensureBuilt();
  for (const script of PARTS[name]) run(bin('tsx'), [join(root, 'scripts', script)]);
}
