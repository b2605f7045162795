// `npm test`. It builds first, because tests of real processes run the built server.

import { answerHelp, bin, ensureBuilt, ensureInstalled, run } from './lib.mjs';

answerHelp(`npm test -- [FILTER or OPTION of Vitest ...]
Installs what is missing, builds, and runs the quick tests.
With arguments, Vitest looks among all tests: npm test -- test/etcd/server/kv`);
ensureInstalled();
ensureBuilt();
const args = process.argv.slice(2);
if (args.length > 0) {
  run(bin('vitest'), ['run', ...args]);
} else {
  console.error('Running the quick tests …');
  run(bin('vitest'), ['run', '--project=test'], { env: { ...process.env, KONTIKI_BRIEF: '1' } });
}
