// `npm run proof -- oldest-node`: runs the integration tests on the oldest supported release of Node.

import { delimiter, dirname, join } from 'node:path';
import { bin, ensureBuilt, root, run } from '../../scripts/lib.mjs';
import { fetchNode } from '../support/fetch-tools.mjs';

ensureBuilt();
const node = fetchNode('20.19.0', join(root, 'node_modules/.cache'));
process.env.PATH = `${dirname(node)}${delimiter}${process.env.PATH}`;
// The tests of Node 24's garbage collector are skipped here, which the proof would count as a failure.
delete process.env.KONTIKI_PROOF;
run(bin('vitest'), ['run', '--project', 'integration', ...process.argv.slice(2)]);
