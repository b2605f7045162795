// The demo's keys, with a pipe in place of the terminal.

import { expect, onTestFinished, test } from 'vitest';
import { until } from '../support/process-wait.ts';
import { freeBasePort, Program } from './program.ts';

const AS_TERMINAL = 'Object.assign(process.stdin, { isTTY: true, setRawMode() {} })';

async function startDemo(): Promise<Program> {
  const env = { NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(AS_TERMINAL)}` };
  const demo = new Program(['demo', '--base-port', String(await freeBasePort(6))], env);
  onTestFinished(() => demo.end());
  return demo;
}

test('the key k kills the leader, and prints how long writes paused', async () => {
  const demo = await startDemo();
  demo.type('k');
  await demo.said(/writes paused for \d+ ms/);
  expect(demo.stdout).toMatch(/killed \w \(leader.* is leader of term .*writes paused/s);
});

test('the key f freezes the leader, which follows its successor afterwards', async () => {
  const demo = await startDemo();
  // On a busy machine, there may be no leader to freeze, or no election within the freeze.
  const pressing = setInterval(() => demo.type('f'), 5000);
  onTestFinished(() => clearInterval(pressing));
  demo.type('f');
  await until('the frozen leader follows', () => demo.stdout.includes('is a follower'), 50_000);
  expect(demo.stdout).toMatch(/froze (\w) \(leader.* is leader of term .*\1 has learned/s);
});
