// The integration tests and the long tests that are due, for `npm run check`. Takes its --all and --record.
// Also fails when a test file is in no project of Vitest, and would never run.

import { execFileSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { relative } from 'node:path';
import { DURATIONS_FILE, groupsOf, PASSED_FILE, readTable, writeTable } from './checks/groups.mjs';
import { bin, ensureBuilt, root } from './lib.mjs';

const NOT_OURS = /(^|[\\/])(node_modules|dist|\.cache)[\\/]/;
const [isAll, isRecorded] = ['--all', '--record'].map(flag => process.argv.includes(flag));

const listed = JSON.parse(
  execFileSync(bin('vitest'), ['list', '--filesOnly', '--json'], { cwd: root }),
).map(({ file, projectName }) => ({ file: relative(root, file), projectName }));
const filesOf = name => listed.filter(one => one.projectName === name).map(({ file }) => file);
const forgotten = testFiles().filter(file => !listed.some(one => one.file === file));
if (forgotten.length > 0) {
  console.error(`No project of vitest.config.ts has these tests:\n${forgotten.join('\n')}`);
  process.exit(1);
}
ensureBuilt();

// The hashes are those from before the run, so a file that changes meanwhile makes its groups due again.
const groups = groupsOf(filesOf('long'), isAll ? {} : readTable(PASSED_FILE));
const leftOut = groups.flatMap(({ isDue, files }) => (isDue ? [] : files));
const chosen = [...filesOf('long'), ...filesOf('integration')].filter(
  file => !leftOut.includes(file),
);
// A group whose tests were skipped has not passed.
if (isRecorded) process.env.KONTIKI_NO_SKIPS = '1';
const { startVitest } = await import('vitest/node');
const options = { root, run: true, project: ['long', 'integration'] };
const vitest = await startVitest('test', chosen, options);
const modules = new Map(vitest.state.getTestModules().map(one => [one.relativeModuleId, one]));
const hasPassed = file =>
  modules.get(file)?.state() === 'passed' && vitest.state.getUnhandledErrors().length === 0;

for (const group of groups) console.error(`${group.name.padEnd(12)} ${outcomeOf(group)}`);
if (isRecorded) record();
await vitest.exit();

function outcomeOf({ files, isDue }) {
  if (!isDue) return 'not run, because it has passed with the same inputs';
  const failed = files.filter(file => !hasPassed(file));
  if (failed.length > 0) return `NOT PASSED: ${failed.join(', ')}`;
  return `passed: ${files.length} files, ${files.reduce((sum, file) => sum + secondsOf(file), 0)} s`;
}

function secondsOf(file) {
  const { duration, collectDuration } = modules.get(file).diagnostic();
  return Math.round((duration + collectDuration) / 1000);
}

function record() {
  const passed = groups.filter(
    ({ isDue, files, hash }) => hash && (!isDue || files.every(hasPassed)),
  );
  writeTable(PASSED_FILE, Object.fromEntries(passed.map(({ name, hash }) => [name, hash])));
  const known = readTable(DURATIONS_FILE);
  const durations = [...leftOut, ...chosen].map(file => [
    file,
    hasPassed(file) ? secondsOf(file) : known[file],
  ]);
  writeTable(DURATIONS_FILE, Object.fromEntries(durations));
  console.error('Commit .ci/passed.json and .ci/durations.json.');
}

function testFiles() {
  return readdirSync(root, { recursive: true, encoding: 'utf8' }).filter(
    path => /\.test\.[a-z]+$/.test(path) && !NOT_OURS.test(path),
  );
}
