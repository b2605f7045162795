// The recordings of `--open`, read by the playground's engine.

import { expect, test, vi } from 'vitest';
import { runKontiki, runStudent } from '../../../lab/run.ts';
import { readText } from '../../../ui/engine/log-file.ts';
import { isSound } from '../../../ui/engine/verdict.ts';
import { CLASSIC_BUGS } from './student-bugs.ts';
import { moduleOf, scenarioNamed } from './students.ts';

vi.setConfig({ testTimeout: 120_000 });
const options = { seed: 1, record: ({ kind }: { kind: string }) => kind };

test.each(['longer-older-log', 'crashing-leaders', 'behind-after-crash-lossy'])(
  'the playground finds a passed run of %s sound',
  async name => {
    const scenario = scenarioNamed(name);
    const ofKontiki = await runKontiki(scenario, options);
    const ofStudent = await runStudent(scenario, await moduleOf([]), options);
    for (const { recording } of [ofKontiki, ofStudent]) {
      const { finding } = readText(recording!, '');
      expect(finding).toMatchObject({ broken: null, servers: scenario.settings.servers });
      expect(isSound(finding)).toBe(true);
    }
  },
);

test('a failed run has its messages, partitions and prints, and ends at the failure', async () => {
  const bug = CLASSIC_BUGS.find(({ kind }) => kind === 'votedForStale')!;
  const print = ['if (voteGranted) {', "if (voteGranted) { console.log('I vote');"] as const;
  const module = await moduleOf([...bug.edits, print]);
  const { recording: text, failure } = await runStudent(
    scenarioNamed(bug.scenario),
    module,
    options,
  );
  const { recording, finding } = readText(text!, '');
  expect(finding.broken).toMatchObject({ step: finding.steps, text: 'votedForStale' });
  const { frame, steps } = recording.go(finding.steps);
  expect(frame.cuts).toHaveLength(4);
  expect(frame.trails.at(-1)).toMatchObject({ kind: 'voteRequest', to: failure!.server! + 1 });
  expect(steps.at(-1)!.cause).toMatchObject({ text: expect.stringContaining('I vote') });
  expect(recording.go(1).frame.cuts).toEqual([]);
});

test('a damaged recording is refused with its line', () => {
  const first = '{"lab":1,"at":0,"server":0,"text":"S0","role":"follower"}';
  expect(() => readText(`${first}\n{"lab":1,"at`, '')).toThrow('badTrace: 2');
});
