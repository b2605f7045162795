// Holds test/scenarios/README.md true: every named scenario has a row, and every row that names a test names one
// that exists.

import { existsSync, readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';

interface Row {
  readonly name: string;
  readonly file: string;
  readonly test: string;
}

/** How many names each letter has. */
const COUNTS: Record<string, number> = {
  E: 8,
  R: 10,
  P: 9,
  S: 10,
  M: 13,
  L: 7,
  C: 5,
  K: 6,
  W: 7,
  Z: 5,
  D: 12,
  X: 9,
  T: 5,
};

/** Each says why in its row. */
const WITHOUT_TEST = ['missing', 'not applicable'];

const rows: Row[] = readFileSync('test/scenarios/README.md', 'utf8')
  .split('\n')
  .filter(line => /^\| (?!name |trouble |---)/.test(line))
  .map(line => {
    const [, name = '', file = '', text = ''] = line.split('|').map(cell => cell.trim());
    return { name, file, test: /`([^`]+)`/.exec(text)?.[1] ?? '' };
  });

describe('The map of scenarios', () => {
  test('has a row for each name', () => {
    const wanted = Object.entries(COUNTS).flatMap(([letter, count]) =>
      Array.from({ length: count }, (_, i) => `${letter}${String(i + 1).padStart(2, '0')}`),
    );
    const named = rows.filter(({ name }) => /^[A-Z]\d\d /.test(name));
    expect(named.map(({ name }) => name.slice(0, 3))).toEqual(wanted);
  });

  test.each(rows.filter(({ file }) => !WITHOUT_TEST.includes(file)))('$name has its test', row => {
    expect(existsSync(row.file), row.file).toBe(true);
    expect(row.test, 'a test between backticks').not.toBe('');
    expect(readFileSync(row.file, 'utf8')).toContain(row.test);
  });
});
