import { expect, test } from 'vitest';
import { Dice } from '../../../../test/support/dice.ts';
import { CLOCK_STEP_MS_MAX, type LockCommand, LockTable } from './lock-table.ts';

const TTL_MS = 1000;

/** The log: each order at the next index, in the same term unless a test says otherwise. */
class Log {
  readonly table = new LockTable();
  index = 0;
  term = 1;

  order(order: LockCommand): number {
    this.index += 1;
    return this.table.apply({ index: this.index, term: this.term }, order) as number;
  }

  claim(id: string, name = 'a'): number {
    return this.order({ do: 'claim', name, id, ttlMs: TTL_MS });
  }

  pass(ms: number, term = this.term): void {
    for (let left = ms; left > 0; left -= CLOCK_STEP_MS_MAX) {
      this.order({ do: 'pass', term, ms: Math.min(left, CLOCK_STEP_MS_MAX) });
    }
  }

  get holder(): string | undefined {
    return this.table.holder('a')?.id;
  }
}

function namesOf(lines: Iterable<string>): Map<string, Uint8Array> {
  return new Map([['locks', Buffer.from([...lines].join('\n'))]]);
}

test('a lock goes down the line in order of arrival, with larger tokens', () => {
  const log = new Log();
  const tokens = ['x', 'y', 'z'].map(id => log.claim(id));
  expect(tokens).toEqual([1, 2, 3]);
  expect(log.claim('y')).toBe(2);
  expect(log.holder).toBe('x');
  log.order({ do: 'release', name: 'a', id: 'x' });
  expect(log.holder).toBe('y');
  expect(log.table.isHeldBy({ name: 'a', token: 1 })).toBe(false);
  expect(log.table.isHeldBy({ name: 'a', token: 2 })).toBe(true);
  expect(log.claim('x')).toBeGreaterThan(3);
  expect(log.table.isHeldBy({ name: 'b', token: 2 })).toBe(false);
});

test('a claim ends by the time that leaders tell, and not before its own', () => {
  const log = new Log();
  log.claim('x');
  log.claim('y');
  log.pass(TTL_MS);
  expect(log.holder).toBe('x');
  log.order({ do: 'renew', name: 'a', id: 'y' });
  log.pass(2 * CLOCK_STEP_MS_MAX);
  expect(log.holder).toBe('y');
  expect(log.order({ do: 'renew', name: 'a', id: 'x' })).toBe(0);
});

test('what a replaced leader says of the time does not count, nor does more than a step', () => {
  const log = new Log();
  log.claim('x');
  log.term = 2;
  log.pass(10 * TTL_MS, 1);
  log.order({ do: 'pass', term: 2, ms: 10 * TTL_MS });
  expect(log.holder).toBe('x');
});

test('locks and their time are the same after a snapshot', () => {
  const log = new Log();
  log.claim('x');
  log.claim('y');
  log.pass(TTL_MS);
  log.order({ do: 'renew', name: 'a', id: 'y' });
  const names = namesOf(log.table.image()!);
  const copy = new Log();
  copy.table.load(names);
  for (const one of [log, copy]) {
    one.index = 100;
    expect(one.holder).toBe('x');
    one.pass(2 * CLOCK_STEP_MS_MAX);
    expect(one.table.holder('a')).toMatchObject({ id: 'y', token: 2 });
  }
  copy.table.load(new Map());
  expect(copy.table.isEmpty).toBe(true);
});

test('an image of many locks comes in short lines, and has them as they were when it was begun', () => {
  const log = new Log();
  const names = Array.from({ length: 1000 }, (_, i) => `"{"$map":\n${i}`);
  const tokens = names.map(name => log.claim('x', name));
  const before = structuredClone(names.map(name => log.table.holder(name)));
  const image = log.table.image()!;
  log.pass(TTL_MS);
  log.order({ do: 'renewMany', tokens });
  const lines = [...image];
  expect(Math.max(...lines.map(line => line.length))).toBeLessThan(4096);
  log.table.load(namesOf(lines));
  expect(names.map(name => log.table.holder(name))).toEqual(before);
});

test.each([1, 2, 3])(
  'each request is dropped when its time is up, also after a snapshot has replaced a used table, seed %i',
  seed => {
    const dice = new Dice(seed);
    let log = new Log();
    let behind = new Log();
    const endsAt = new Map<string, number>();
    for (let step = 0; step < 300; step++) {
      const id = `r${step}`;
      const ttlMs = dice.pick([100, 1000, 20_000]);
      if (dice.chance(0.3)) {
        log.order({ do: 'claim', name: dice.pick(['a', 'b']), id, ttlMs });
        endsAt.set(id, log.table.clock + ttlMs + 2 * CLOCK_STEP_MS_MAX);
      }
      if (step > 0 && dice.chance(0.3)) {
        behind.table.load(namesOf(log.table.image()!));
        behind.index = log.index;
        [log, behind] = [behind, log];
      }
      log.pass(100 * dice.between(1, 3));
      const queued = [...log.table.queues.values()].flat().map(request => request.id);
      const expected = [...endsAt].filter(([, at]) => at > log.table.clock).map(([one]) => one);
      expect(queued.sort()).toEqual(expected.sort());
    }
  },
);
