import { expect, test } from 'vitest';
import { Pace } from '../../../core/base/pace.ts';
import { encodeLines } from '../../../shared/coordination/maps/map-image.ts';
import { KeyTable } from './key-table.ts';

const COMMAND = Uint8Array.of(1);
const REPLY = Uint8Array.of(0, 10, 255);
const START = 1_800_000_000_000;
const MINUTE = 60_000;
const HOUR = 3_600_000;
const pace = new Pace({ now: () => 0, endOfTurn: run => run() });

function tableWith(...keys: string[]): KeyTable {
  const table = new KeyTable();
  table.advance(START);
  for (const key of keys) table.add(key, COMMAND, REPLY);
  return table;
}

function pass(table: KeyTable, from: number, ms: number): void {
  for (let at = 0; at <= ms; at += MINUTE) table.advance(from + at);
}

test('a key has its reply for its own command only', () => {
  const table = tableWith('a');
  expect(table.find('a', COMMAND)).toEqual(REPLY);
  expect(table.find('a', Uint8Array.of(2))).toBe('other');
  expect(table.find('b', COMMAND)).toBeNull();
});

test('a key lasts for a day, and then expires', () => {
  const table = tableWith('a');
  pass(table, START, 24 * HOUR);
  expect(table.find('a', COMMAND)).toEqual(REPLY);
  pass(table, START, 26 * HOUR);
  expect(table.find('a', COMMAND)).toBeNull();
});

test('a proposer whose clock is years ahead does not shorten that day', () => {
  const table = tableWith('a');
  for (let at = 0; at <= 24 * HOUR; at += MINUTE) {
    table.advance(START + at);
    table.advance(2 * START + at);
  }
  expect(table.find('a', COMMAND)).toEqual(REPLY);
});

test('the oldest keys make room beyond 100,000 keys or 32 MiB', () => {
  const table = tableWith();
  const ages: number[] = [];
  for (let i = 0; i < 250_000; i++)
    table.add(`${i}`, COMMAND, REPLY, { onEvicted: age => ages.push(age) });
  expect(ages).toHaveLength(150_000);
  expect([table.find('149999', COMMAND), table.find('150000', COMMAND)]).toEqual([null, REPLY]);
  for (const key of ['a', 'b', 'c']) table.add(key, COMMAND, new Uint8Array(12 * 1024 * 1024));
  expect(['a', 'b', 'c'].map(key => table.find(key, COMMAND) !== null)).toEqual([
    false,
    true,
    true,
  ]);
});

test('a snapshot has the keys and their ages as of its start', async () => {
  const keys = ['line\nbreak', '\ud800', ...Array.from({ length: 5000 }, (_, i) => `${i}`)];
  const table = tableWith(...keys);
  pass(table, START, 20 * HOUR);
  const lines = table.lines()!;
  table.add('later', COMMAND, REPLY);
  const restored = await KeyTable.decode(await encodeLines(lines, pace), pace);
  expect(keys.filter(key => restored.find(key, COMMAND) === null)).toEqual([]);
  expect([restored.find('7', COMMAND), restored.find('later', COMMAND)]).toEqual([REPLY, null]);
  pass(restored, START, 26 * HOUR);
  expect(restored.find('7', COMMAND)).toBeNull();
});

test('a key that is displaced stays known for a day, also in a snapshot, and is free afterwards', async () => {
  const table = tableWith();
  const evicted: number[] = [];
  const how = { keepsSpent: true, onEvicted: (ageMs: number) => void evicted.push(ageMs) };
  for (let i = 0; i < 180_000; i++) table.add(`${i}`, COMMAND, REPLY, how);
  const restored = await KeyTable.decode(await encodeLines(table.lines()!, pace), pace);
  for (const one of [table, restored]) {
    const found = () => ['0', '65535', '79999', '80000', 'new'].map(key => one.find(key, COMMAND));
    pass(one, START, 24 * HOUR);
    expect(found()).toEqual(['spent', 'spent', 'spent', REPLY, null]);
    pass(one, START + 24 * HOUR, 2 * HOUR);
    expect(found()).toEqual([null, null, null, null, null]);
  }
  expect(evicted).toEqual([]);
});

test('the fingerprint of a key has these bytes', () => {
  const table = tableWith('a');
  table.add('b', COMMAND, new Uint8Array(2 ** 25), { keepsSpent: true });
  expect([...table.lines()!].at(-1)).toMatchInlineSnapshot(
    `"{"from":3600000,"until":3600000,"prints":{"$bytes":"rI2DQruyNi0="},"isOpen":true}"`,
  );
});
