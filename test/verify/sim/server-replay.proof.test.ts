// A run of servers can be repeated in another process, traced and shrunk.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { replayCommand } from '../../../src/cli/sim/sim-text.ts';
import { Judge } from '../../../src/verify/sim/oracles/judge.ts';
import { type Plan, shrink, simulate, workloadFor } from '../../../src/verify/sim/simulator.ts';
import { runHere, runProgram } from '../../cli/program.ts';
import { testDirectory } from '../../support/directories.ts';

vi.setConfig({ testTimeout: 600_000 });

test.each([1, 2, 3])('seed %i has the same hash and log in a new process', async seed => {
  const directory = testDirectory();
  const trace = join(directory, 'trace.jsonl');
  const lines: string[] = [];
  const { hash } = await simulate({
    seed,
    plan: { servers: true },
    onLog: log => lines.push(JSON.stringify({ log })),
  });
  const { stdout } = await runProgram([
    'sim',
    '--seed',
    `${seed}`,
    '--plan',
    'production',
    '--json',
    '--trace',
    trace,
  ]);
  expect(JSON.parse(stdout).hash).toBe(hash);
  expect(lines).not.toEqual([]);
  expect(readFileSync(trace, 'utf8').split('\n').slice(0, lines.length)).toEqual(lines);
});

test('a failure shrinks to the faults that cause it, and its command replays it', async () => {
  const { happened } = Judge.prototype;
  const spy = vi.spyOn(Judge.prototype, 'happened').mockImplementation(function (
    this: Judge,
    name,
  ) {
    happened.call(this, name);
    if ((this.faults.crash ?? 0) >= 2 && this.faults.pause)
      this.fail('A-53', 0, 'two crashes and a pause');
  });
  onTestFinished(() => spy.mockRestore());
  const plan: Partial<Plan> = {
    servers: true,
    nodes: 3,
    faultEveryMs: 1000,
    classes: ['crash', 'pause', 'reset', 'partition', 'delay'],
  };
  const first = await simulate({ seed: 1, plan });
  expect(first.faults.length).toBeGreaterThan(3);
  const { options, result } = await shrink(
    { seed: 1, plan },
    { createWorkload: workloadFor('core') },
  );
  expect(result.faults.map(fault => fault.class).sort()).toEqual(['crash', 'crash', 'pause']);
  expect(result.operations).toEqual([]);
  const words = replayCommand(options, {}).replaceAll("'", '').split(' ').slice(1);
  const { stdout } = await runHere([...words, '--json']);
  expect(JSON.parse(stdout)).toMatchObject({ ok: false, hash: result.hash });
});
