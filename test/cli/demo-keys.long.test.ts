// The demo's keys, with a pipe in place of the terminal.

import { expect, onTestFinished, test } from 'vitest';
import { freeBasePort, Program } from './program.ts';

const AS_TERMINAL = 'Object.assign(process.stdin, { isTTY: true, setRawMode() {} })';

test('the key k kills the leader, and prints how long writes paused', {
  timeout: 60_000,
}, async () => {
  const env = { NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(AS_TERMINAL)}` };
  const demo = new Program(['demo', '--base-port', String(await freeBasePort(6))], env);
  onTestFinished(() => demo.end());
  demo.type('k');
  await demo.said(/writes paused for \d+ ms/);
  expect(demo.stdout).toMatch(/killed \w \(leader.* is leader of term .*writes paused/s);
});
