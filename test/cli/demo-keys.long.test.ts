// The demo's keys, with a pipe in place of the terminal.

import { setTimeout } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { removeDirectory, temporaryDirectory } from '../support/process-ports.ts';
import { until } from '../support/process-wait.ts';
import { freeBasePort, Program } from './program.ts';

const AS_TERMINAL = 'Object.assign(process.stdin, { isTTY: true, setRawMode() {} })';

async function startDemo(...flags: string[]): Promise<Program> {
  // A demo that is killed can't remove its data.
  const TMPDIR = temporaryDirectory();
  const NODE_OPTIONS = `--import=data:text/javascript,${encodeURIComponent(AS_TERMINAL)}`;
  const args = ['demo', '--base-port', String(await freeBasePort(6)), ...flags];
  const demo = new Program(args, { NODE_OPTIONS, TMPDIR });
  onTestFinished(async () => {
    await demo.kill();
    removeDirectory(TMPDIR);
  });
  return demo;
}

test('the key k kills the leader, and prints how long writes paused', async () => {
  const demo = await startDemo();
  demo.type('k');
  await demo.said(/writes paused for \d+ ms/);
  expect(demo.output).toMatch(/killed \w \(leader.* is leader of term .*writes paused/s);
});

test('the key f freezes the leader, which follows its successor afterwards', async () => {
  const demo = await startDemo();
  // On a busy machine, there may be no leader to freeze, or no election within the freeze.
  const pressing = setInterval(() => demo.type('f'), 5000);
  onTestFinished(() => clearInterval(pressing));
  demo.type('f');
  await until('the frozen leader follows', () => demo.output.includes('is a follower'), 50_000);
  expect(demo.output).toMatch(/froze (\w) \(leader.* is leader of term .*\1 has learned/s);
});

test('the key f promises no election if a partition leaves no majority, and l names the frozen node', async () => {
  const demo = await startDemo();
  // On a busy machine, there may be no leader at the moment of a key.
  const pressUntil = (key: string, text: string) =>
    until(
      `the demo says "${text}"`,
      async () => {
        if (demo.output.includes(text)) return true;
        const from = demo.output.length;
        demo.type(key);
        await until(
          'the key is answered',
          () => demo.output.includes(`] ${key[0]}  `, from),
          50_000,
        );
        return demo.output.includes(text);
      },
      50_000,
    );
  await pressUntil('p', 'p  cut off');
  await demo.said(/"put demo\/side majority"/);
  await pressUntil('fl', 'f  froze');
  await demo.said(/the end of each log \(frozen: \w\)/);
  expect(demo.output).toContain('no majority is left without it');
});

test('a single node that runs again is not announced as a new leader', async () => {
  const demo = await startDemo('--nodes', '1');
  demo.type('f');
  await demo.said(/a runs again/);
  // The demo looks for a new leader every 20 ms.
  await setTimeout(200);
  expect(demo.output).not.toContain('is leader of term');
});
