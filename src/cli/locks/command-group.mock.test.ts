import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { expect, onTestFinished, test, vi } from 'vitest';
import { CommandGroup } from './command-group.ts';

vi.mock('node:child_process', { spy: true });

test.skipIf(process.platform === 'win32')(
  'the guard starts before the command, and ends it when its own input ends',
  async () => {
    const group = new CommandGroup(['sleep', '30'], process.env, 1000);
    onTestFinished(() => group.release());
    const { calls, results } = vi.mocked(spawn).mock;
    expect(calls.map(([program]) => program)).toEqual(['sh', 'sleep']);
    results[0]!.value.stdin.end();
    expect(await once(group.child, 'close')).toEqual([null, 'SIGTERM']);
  },
);
