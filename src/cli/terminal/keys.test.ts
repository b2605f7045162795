import { expect, test } from 'vitest';
import { keysIn } from './keys.ts';

test('letters that were typed quickly are keys, in either case and with Enter', () => {
  expect(keysIn('pL\r')).toEqual(['p', 'l']);
});

test.each([
  ['End', '\x1b[F'],
  ['F2', '\x1bOQ'],
  ['a pasted command', 'npx kontiki put greeting hello\r'],
])('%s presses no key', (_, input) => {
  expect(keysIn(input)).toEqual([]);
});

test('Ctrl-C quits, also amid other input', () => {
  expect(keysIn('\x1b[A\x03')).toEqual(['q']);
});
