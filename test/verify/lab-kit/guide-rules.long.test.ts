import { readFileSync } from 'node:fs';
import { expect, test, vi } from 'vitest';
import { STUDENT_CHECKS } from '../../../lab/checks.ts';
import { describeFailure, WORDS } from '../../../lab/words/words.ts';
import { SAVING_STYLES } from './correct-variants.ts';
import { GUIDE_RULES, KNOWN_BUGS, SILENT_LEADER } from './guide-rules.ts';
import type { StudentBug } from './student-bugs.ts';
import { expectNamed, firstFailure, resultOf } from './students.ts';

vi.setConfig({ testTimeout: 300_000 });

test("each sentence in the guide's table of requirements has a wrong solution", () => {
  const page = readFileSync('docs/guide/lab.md', 'utf8');
  const section = /## What your Raft must do.*?\n## /s.exec(page)![0];
  const rules = Object.keys(GUIDE_RULES);
  expect(rules.filter(rule => !section.includes(rule))).toEqual([]);
  const rows = section.split('\n').filter(line => line.startsWith('| '));
  const sentences = rows.slice(1).flatMap(row => row.split(' | ')[1]!.split('. '));
  const quotes = rules.flatMap(rule => rule.split('. '));
  expect(sentences.length).toBeGreaterThan(rows.length);
  expect(sentences.filter(text => !quotes.some(quote => text.includes(quote)))).toEqual([]);
});

// Each bug's scenario and seed are part of the default run. Other files run the known bugs.
const bugs = Object.values(GUIDE_RULES).flat();
test.each(bugs.filter(one => !KNOWN_BUGS.includes(one)))('the lab names: $name', expectNamed);

// student.proof.test.ts runs all checks on each style.
test.each(Object.entries(SAVING_STYLES))('a Raft passes with %s', async (_, edits) => {
  const names = ['restarts', 'restart-of-1', 'persistence-cases', 'behind-after-crash-lossy'];
  const checks = STUDENT_CHECKS.filter(({ name }) => names.includes(name));
  expect(checks).toHaveLength(names.length);
  expect(await firstFailure(edits, 1, checks)).toBeNull();
});

async function reportOf({ scenario, edits }: StudentBug): Promise<string> {
  return describeFailure(WORDS.en, (await resultOf(scenario, edits)).failure!);
}

test('a wrong snapshot is shown beside the expected one', async () => {
  expect(await reportOf(KNOWN_BUGS.find(({ kind }) => kind === 'snapshotWrong')!)).toMatch(
    /index (\d+) with the data "" \(length 0\), but .* is "\1:\d+…" \(length 640\)\.$/,
  );
});

test('a leader that has stopped calling a peer is named', async () => {
  expect(await reportOf(SILENT_LEADER)).toMatch(/^The leader S\d has sent S\d no heartbeat for/);
});
