import { expect, test } from 'vitest';
import { type Entry, NO_DATA } from '../../core/engine/raft/types.ts';
import { CommandTag } from '../../etcd/kv/commands/command-tag.ts';
import { logsText, type ServerLog } from './demo-logs.ts';
import { putCommand } from './demo-writes.ts';

/** An entry without a command is a leader's no-op. */
type Written = readonly [term: number, command?: Uint8Array];

function log(name: string, written: readonly Written[], commitIndex = written.length): ServerLog {
  const entries = written.map(
    ([term, data], i): Entry => ({
      term,
      index: i + 1,
      kind: data === undefined ? 'noop' : 'command',
      data: data ?? NO_DATA,
      session: 0,
      sequence: 0,
      config: null,
    }),
  );
  const entryAt = (index: number) => entries[index - 1];
  return { name, isLeader: name === 'b', commitIndex, lastIndex: entries.length, entryAt };
}

const rowOf = (command: Uint8Array): string => logsText([log('a', [[1, command]])]).split('\n')[1]!;

test('conflicting entries at one index get a row each, and an uncommitted one is in parentheses', () => {
  const shared: Written = [1, putCommand('greeting', 'hello')];
  const majority: Written[] = [shared, [2], [2, putCommand('side', 'majority')]];
  const minority: Written[] = [shared, [1, putCommand('side', 'minority')]];
  const logs = [log('a', minority, 1), log('b', majority), log('c', majority, 2)];
  expect(logsText(logs)).toBe(`  INDEX   a    b*   c   COMMAND
  1       1    1    1   put greeting hello
  2      (1)            put side minority
  2            2    2   [no-op of a new leader]
  3            2   (2)  put side majority
  A cell is the entry's term, in ( ) until that server knows it is committed.
  * is a leader. ... stands for other entries, such as the servers' own checks.
`);
});

test('the end of a short log is shown beside a long one, and the gap is marked', () => {
  const text = logsText([log('a', [[1]]), log('b', Array<Written>(100).fill([1]))]);
  expect(text.match(/^ {2}[\d.]+/gm)!.join('')).toBe('  1  ...  95  96  97  98  99  100');
});

test("the servers' own commands do not push a put out of the table", () => {
  const own = Array<Written>(100).fill([1, Uint8Array.of(CommandTag.LEASE_CLOCK)]);
  const text = logsText([log('a', [[1, putCommand('k', 'v')], ...own])]);
  expect(text).toMatch(/put k v\n {2}\.\.\.\n {2}A cell/);
});

test('control characters in keys and values are escaped', () => {
  expect(rowOf(putCommand('\x1b[2J', 'a\nb'))).toContain('put \\x1b[2J a\\nb');
});

test('a long value is cut at 80 columns', () => {
  expect(rowOf(putCommand('k', 'v'.repeat(1000)))).toMatch(/^.{77}\.\.\.$/);
});

test('a Chinese character counts as two of the 80 columns', () => {
  const row = rowOf(putCommand('k', '值'.repeat(50)));
  expect(row.replaceAll('值', 'xx').length).toBeLessThanOrEqual(80);
});

test('only the start of a large value is decoded, up to a whole character', () => {
  const command = putCommand('k', '值'.repeat(1000));
  command[command.length - 1] = 0xff;
  expect(rowOf(command)).toContain('put k 值值');
});

test.each([
  ['append k v', [CommandTag.APPEND, 0x0a, 1, 107, 0x12, 1, 118]],
  ['del k', [CommandTag.DELETE_RANGE, 0x0a, 1, 107]],
  ['del k up to l', [CommandTag.DELETE_RANGE, 0x0a, 1, 107, 0x12, 1, 108]],
  ['txn', [CommandTag.TXN]],
  ['[malformed command]', [CommandTag.PUT, 0x0a, 9]],
])('a command is shown as "%s"', (text, bytes) => {
  expect(rowOf(Uint8Array.from(bytes)).split('  ').at(-1)!.trim()).toBe(text);
});
