import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { hasProgram } from '../../../test/support/requirements.ts';
import { makeProblem } from './problems.ts';

const URL = 'http://localhost:3000/admin?a=1&b=2';

function wordsOf(subject: string): string[] {
  const { command } = makeProblem({ kind: 'library', target: URL }, 'JOB_HUNG', { subject });
  const script = `kontiki() { printf '%s\\0' "$@"; }; ${command}`;
  return execFileSync('bash', ['-c', script], { encoding: 'utf8' }).split('\0').slice(0, -1);
}

test.runIf(hasProgram('bash'))('a name stays one argument of its command', () => {
  for (const name of ["it's $(echo x) `echo y`; *", 'a\n\x1b[2J\u202eé'])
    expect(wordsOf(name)).toEqual(['schedules', 'cancel', name, '--url', URL]);
  expect(wordsOf('--all')).toEqual(['schedules', 'cancel', '--url', URL, '--', '--all']);
});

test('an address that is no host and port yields no command', () => {
  const commandFor = (address: string) =>
    makeProblem({ kind: 'server' }, 'LINK_DOWN', { address }).command;
  expect(commandFor('[::1]:2380')).toContain('/dev/tcp/::1/2380');
  expect(['a;b:1', '-e:1', ''].map(commandFor)).toEqual([null, null, null]);
});
