// The fast path of the date functions, against SQLite's own.

import { expect, onTestFinished, test } from 'vitest';
import type { SqlValue } from '../../../src/library/sqlite/database.ts';
import { plainDate } from '../../../src/library/sqlite/engine/plain-dates.ts';
import { sqlite } from '../../../src/library/sqlite/native.ts';
import { Prng } from '../../../src/verify/sim/time/prng.ts';
import { seedsIn } from '../../support/storm-seeds.ts';

const CALLS = 20_000;

/** Each field is often at its limit, or just beyond. */
function valuesOf(r: Prng): SqlValue[] {
  const upTo = (max: number) =>
    String(r.pick([r.below(max + 2), r.below(max + 2), max, 1])).padStart(2, '0');
  const date = `${r.pick([1000, 1582, 1900, 1969, 2000, 2024, 8999, r.below(10_000)])}-${upTo(12)}-${upTo(r.pick([29, 31]))}`;
  const fraction = r.pick([
    '',
    '.999',
    '.9996',
    '.99899',
    '.0005',
    `.${r.below(1000)}`,
    `.${r.below(1e9)}`,
  ]);
  const zone = r.pick(['', 'Z', '+00:00', `${r.pick(['+', '-'])}${upTo(14)}:${upTo(59)}`]);
  const text = `${date}${r.pick(['T', ' '])}${upTo(23)}:${upTo(59)}:${upTo(59)}${fraction}${zone}`;
  const seconds =
    r.below(2e9) * r.pick([1, 1, -1, 130]) + r.pick([0, 0.999, 0.9998, r.below(1e5) / 1e5]);
  return r.pick<SqlValue[]>([
    [date],
    [text],
    [text],
    [text],
    [text, '+1 day'],
    [seconds],
    [seconds, 'unixepoch'],
    [BigInt(Math.floor(seconds)), 'unixepoch'],
    [2440587.5 + seconds / 86_400],
  ]);
}

test.each(seedsIn(process.env['KONTIKI_SEED'] ?? '1'))(
  "usual dates get SQLite's results, with seed %i",
  seed => {
    const random = Prng.stream(seed, 'dates');
    const db = new (sqlite().DatabaseSync)(':memory:');
    onTestFinished(() => db.close());
    let computed = 0;
    for (let i = 0; i < CALLS; i++) {
      const name = random.pick(['date', 'time', 'datetime', 'julianday', 'unixepoch']);
      const values = valuesOf(random);
      const result = plainDate(name, values);
      if (result === undefined) continue;
      const statement = db.prepare(`SELECT ${name}(${values.map(() => '?')}) AS value`);
      statement.setReadBigInts(true);
      const { value } = statement.get(...values)!;
      if (result !== value) expect(result, `${name}(${values})`).toBe(value);
      computed += 1;
    }
    expect(computed).toBeGreaterThan(CALLS / 3);
  },
);
