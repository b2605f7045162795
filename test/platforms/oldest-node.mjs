// `npm run proof -- oldest-node`: runs the long tests of the products on the oldest supported release of Node.

import { delimiter, dirname, join } from 'node:path';
import { bin, ensureBuilt, root, run } from '../../scripts/lib.mjs';
import { fetchNode } from '../support/fetch-tools.mjs';

/** Without the tests that run programs of the manual or of releases, some of which need a newer Node. */
const FOLDERS = [
  'src/',
  'test/core/',
  'test/shared/',
  'test/library/instances/',
  'test/library/scenarios/',
  'test/etcd/',
  'test/cli/',
  'test/compat/samples/',
];

ensureBuilt();
const node = fetchNode('20.19.0', join(root, 'node_modules/.cache'));
process.env.PATH = `${dirname(node)}${delimiter}${process.env.PATH}`;
// The tests of Node 24's garbage collector are skipped here, which the proof would count as a failure.
delete process.env.KONTIKI_PROOF;
const projects = ['--project=long', '--project=waiting'];
run(bin('vitest'), ['run', ...projects, ...FOLDERS, ...process.argv.slice(2)]);
