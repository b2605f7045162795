// Runs the lab on each mutant of two correct Rafts, and prints one line for each:
// `npx tsx test/verify/lab-kit/mutation/measure.ts`. Exits with 1 unless the survivors are those of survivors.txt, and the
// lab fails 95 % of the mutants that break a rule.

import { readFileSync } from 'node:fs';
import { FIXTURE, SECOND_RAFT } from '../student-bugs.ts';
import { failureOf } from './judge.ts';
import { mutantsOf } from './mutate.ts';
import { readSurvivors } from './survivors.ts';

const SHARE_MIN = 0.95;

const listed = readSurvivors(new URL('survivors.txt', import.meta.url));
const counts: Record<string, number> = {};
for (const file of [FIXTURE, SECOND_RAFT]) {
  const unchanged = await failureOf(readFileSync(file, 'utf8'));
  if (unchanged !== null) throw new Error(`${file} fails without a change: ${unchanged}`);
  for (const { name, source } of mutantsOf(file)) {
    const failure = await failureOf(source);
    const outcome = failure === null ? (listed.get(name) ?? 'unlisted') : 'failed';
    if (failure === null) listed.delete(name);
    counts[outcome] = (counts[outcome] ?? 0) + 1;
    console.log([outcome, name, failure ?? ''].join('\t'));
  }
}
for (const name of listed.keys()) console.log(`listed, but no survivor: ${name}`);
const { failed = 0, missed = 0, unlisted = 0 } = counts;
const share = failed / (failed + missed + unlisted);
console.log(
  counts,
  `The lab fails ${(100 * share).toFixed(1)} % of the mutants that break a rule.`,
);
if (share < SHARE_MIN || unlisted > 0 || listed.size > 0) process.exitCode = 1;
