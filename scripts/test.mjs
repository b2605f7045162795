// `npm test`: installs what is missing, builds (tests of real processes run the built server), and runs the tests that
// an ordinary mistake breaks. Arguments go to Vitest, which then looks among all tests: `npm test -- test/etcd/chaos`.

import { bin, ensureBuilt, ensureInstalled, run } from './lib.mjs';

ensureInstalled();
ensureBuilt();
const args = process.argv.slice(2);
const ordinary = ['test', 'mock', 'sqlite'].flatMap(name => ['--project', name]);
run(bin('vitest'), ['run', ...(args.length > 0 ? args : ordinary)]);
