import { expect, test } from 'vitest';
import { escapeControls } from './escape.ts';
import { logTo } from './log.ts';

test('a log message is one line without terminal commands', () => {
  const lines: string[] = [];
  logTo({ error: line => lines.push(line) })('error', 'acme\ninfo: ok\x1b[2J\x9b\u202e é C:\\data');
  expect(lines).toEqual([String.raw`acme\ninfo: ok\u001b[2J\u009b\u202e é C:\data`]);
  expect(escapeControls(lines[0]!)).toBe(lines[0]);
});
