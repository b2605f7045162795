// Runs the lab on each mutant of two correct Rafts, or of two correct services, and prints one line for each:
// `npx tsx test/verify/lab-kit/mutation/measure.ts [services]`. Exits with 1 unless the survivors are those that are
// listed, and the lab fails 95 % of the mutants that break a rule.

import { readFileSync } from 'node:fs';
import { SECOND_SERVICE, SERVICE } from '../service-bugs.ts';
import { FIXTURE, SECOND_RAFT } from '../student-bugs.ts';
import { raftJudge, serviceJudge } from './judge.ts';
import { mutantsOf } from './mutate.ts';
import { readSurvivors } from './survivors.ts';

const SHARE_MIN = 0.95;

const [files, failureOf, survivors] =
  process.argv[2] === 'services'
    ? [[SERVICE, SECOND_SERVICE], serviceJudge(), 'service-survivors.txt']
    : [[FIXTURE, SECOND_RAFT], raftJudge(), 'survivors.txt'];
const listed = readSurvivors(new URL(survivors, import.meta.url));
const counts: Record<string, number> = {};
for (const file of files) {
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
