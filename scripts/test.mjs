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
  // An older Node would spend half a minute on importing SQLite's tests, only to skip them.
  const hasSqlite = Number.parseInt(process.versions.node, 10) >= 24;
  const projects = hasSqlite ? ['test', 'sqlite'] : ['test'];
  const env = { ...process.env, KONTIKI_BRIEF: '1' };
  const without = hasSqlite ? '' : ', without those of SQLite, which need Node 24.16 or newer';
  console.error(`Running the quick tests${without} …`);
  run(bin('vitest'), ['run', ...projects.map(name => `--project=${name}`)], { env });
}
