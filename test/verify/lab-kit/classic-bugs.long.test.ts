import { expect, test } from 'vitest';
import { isScenario, STUDENT_CHECKS } from '../../../lab/checks.ts';
import { runStudent } from '../../../lab/run.ts';
import { WORDS } from '../../../lab/words/words.ts';
import { CLASSIC_BUGS } from './student-bugs.ts';
import { expectNamed, firstFailure, moduleOf, resultOf, scenarioNamed } from './students.ts';

test('a correct Raft passes the scenarios', { timeout: 120_000 }, async () => {
  expect(await firstFailure([], 1, STUDENT_CHECKS.filter(isScenario))).toBeNull();
});

test.each(CLASSIC_BUGS)('the lab names the bug: $name', expectNamed);

test('a timer that is never cleared shows in the number of pending timers', async () => {
  const { failure } = await resultOf('stable-leader', [
    ['clearTimeout(this.#electionTimer);\n    this.#e', 'this.#e'],
  ]);
  expect(failure?.kind).toBe('electionTooEarly');
  expect(failure!.details['timers']).toBeGreaterThan(1);
});

test('a seed repeats its run, also with a recorder, and another seed gives another run', async () => {
  const scenario = scenarioNamed('behind-after-crash-lossy');
  const module = await moduleOf([]);
  const { hash } = await runStudent(scenario, module, { seed: 1 });
  expect((await runStudent(scenario, module, { seed: 1, record: String })).hash).toBe(hash);
  expect((await runStudent(scenario, module, { seed: 2 })).hash).not.toBe(hash);
});

test('servers share no module-level variable, and a restart keeps only what was saved', async () => {
  const module = await moduleOf([
    ['const BATCH_MAX', 'let starts = 0; const BATCH_MAX'],
    ['this.host = host;', 'this.host = host; console.log(++starts, host.load()?.added);'],
    ['this.host.save({', "this.host.save({ added: 'kept',"],
  ]);
  const { prints } = await runStudent(scenarioNamed('restarts'), module, { seed: 1 });
  expect(new Set(prints.map(({ text }) => text))).toEqual(new Set(['1 undefined', '1 kept']));
});

test('both languages have the same placeholders', () => {
  const placeholders = (texts: Readonly<Record<string, string>>) =>
    Object.entries(texts).map(([name, text]) => [name, new Set(text.match(/\{\w+\}/g))]);
  for (const table of ['failures', 'causes', 'layers', 'activities', 'inputErrors'] as const) {
    expect(placeholders(WORDS.zh[table])).toEqual(placeholders(WORDS.en[table]));
  }
});
