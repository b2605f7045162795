import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync } from 'node:fs';
import { PassThrough } from 'node:stream';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { testDirectory } from '../../../../test/support/directories.ts';
import { LastLines } from './last-lines.ts';
import { Output } from './output.ts';

function run(script: string) {
  const folder = testDirectory();
  const targets = [new PassThrough(), new PassThrough()] as const;
  const output = new Output(folder, targets);
  const child = output.handTo(ends => spawn('sh', ['-c', script], { stdio: ['ignore', ...ends] }));
  onTestFinished(() => void child.kill('SIGKILL'));
  return { folder, targets, output, child, ended: once(child, 'exit').then(() => output.drain()) };
}

test('each stream keeps its bytes, also if the program opens it by its path', async () => {
  const { folder, targets, output, ended } = run("echo a > /dev/stdout; printf 'b\\377' >&2");
  await ended;
  expect(targets.map(one => one.read().toString('latin1'))).toEqual(['a\n', 'b\xff']);
  expect([output.lines, readdirSync(folder)]).toEqual([['a', 'b\ufffd'], []]);
});

test('a slow reader holds the program up, and loses nothing', async () => {
  const { targets, output, child, ended } = run('seq 200000');
  await expect.poll(() => targets[0].writableNeedDrain).toBe(true);
  expect([child.exitCode, targets[0].writableLength < 300_000]).toEqual([null, true]);
  const all = text(targets[0]);
  await ended;
  targets[0].end();
  expect([(await all).split('\n').length, output.lines.at(-1)]).toEqual([200_001, '200000']);
});

test('a reader that has gone does not hold the program up', async () => {
  const { targets, output, ended } = run('seq 200000');
  targets[0].destroy();
  await ended;
  expect(output.lines.at(-1)).toBe('200000');
});

test("a folder that can't have pipes leaves the launcher's streams", () => {
  expect(new Output('/no/such/folder').handTo(ends => ends)).toEqual([1, 2]);
});

test('the last lines are whole, plain and bounded', () => {
  const last = new LastLines();
  const out = last.stream();
  const error = last.stream();
  const accent = Buffer.from('é\n');
  out(Buffer.concat([Buffer.from('\x1b[31mred\x1b[0m\r\n\n1%\r99%\ncaf'), accent.subarray(0, 1)]));
  error(Buffer.from('between\n'));
  out(accent.subarray(1));
  expect(last.lines).toEqual(['red', '99%', 'between', 'café']);
  out(Buffer.from('a\n'.repeat(100)));
  expect(last.lines).toEqual(['…', ...Array(20).fill('a')]);
  out(Buffer.from(`${'x'.repeat(1000)}\n`.repeat(100)));
  expect(last.lines).toEqual(['…', ...Array(6).fill(`${'x'.repeat(300)}…`)]);
});

test('a long stack trace keeps its error and its first frames', () => {
  const last = new LastLines();
  const frames = Array.from({ length: 40 }, (_, i) => `    at frame${i}`);
  last.stream()(Buffer.from(['Error: no module', ...frames, 'Node.js', ''].join('\n')));
  expect(last.lines).toEqual(['Error: no module', ...frames.slice(0, 3), '    …', 'Node.js']);
});
