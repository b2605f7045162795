// `npm run generate` rewrites the files that are derived from the sources. Arguments choose parts.

import { join } from 'node:path';
import { answerHelp, bin, ensureInstalled, refuseUnknown, root, run } from './lib.mjs';

/** The scripts of each part. */
const PARTS = {
  codecs: ['codecs.ts', 'fold-module.ts'],
  docs: ['docs.ts'],
};

const USAGE = `npm run generate -- [PART ...]
Rewrites the files that are derived from the sources: all, or the named parts.
  codecs   the codecs of etcd's messages, and the checksum's WebAssembly
  docs     the manual's tables of errors, options, limits and figures`;
answerHelp(USAGE);
refuseUnknown(Object.keys(PARTS), USAGE);
const named = process.argv.slice(2);
ensureInstalled();
for (const name of named.length > 0 ? named : Object.keys(PARTS)) {
  for (const script of PARTS[name]) run(bin('tsx'), [join(root, 'scripts', script)]);
}
