// The tests that `npm test` leaves out, for `npm run check`, except for those that run alone.
// Also fails when a test file is in no project of Vitest, and would never run.

import { execFileSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { bin, ensureBuilt, root, run } from './lib.mjs';

const NOT_OURS = /(^|[\\/])(node_modules|dist|\.cache)[\\/]/;

const listed = execFileSync(bin('vitest'), ['list', '--filesOnly', '--json'], { cwd: root });
const known = new Set(JSON.parse(listed).map(({ file }) => file));
const forgotten = testFiles().filter(file => !known.has(file));
if (forgotten.length > 0) {
  console.error(`No project of vitest.config.ts has these tests:\n${forgotten.join('\n')}`);
  process.exit(1);
}
ensureBuilt();
run(bin('vitest'), ['run', '--project', 'integration', '--project', 'long']);

function testFiles() {
  return readdirSync(root, { recursive: true, encoding: 'utf8' })
    .filter(path => /\.test\.[a-z]+$/.test(path) && !NOT_OURS.test(path))
    .map(path => join(root, path));
}
