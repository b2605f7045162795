import { expect, test } from 'vitest';
import { Dice } from '../../../../test/support/dice.ts';
import { TimeQueue } from './time-queue.ts';

test('names leave in the order of their times, and then of their names', () => {
  const dice = new Dice(1);
  const queue = new TimeQueue();
  const times = new Map<string, number>();
  for (let step = 0; step < 2000; step++) {
    const name = `${dice.between(10, 50)}`;
    const time = dice.chance(0.2) ? Infinity : dice.between(1, 9);
    queue.set(name, time);
    if (time === Infinity) times.delete(name);
    else times.set(name, time);
    const [first] = [...times].sort(([a, x], [b, y]) => x - y || Number(a) - Number(b));
    expect([queue.size, queue.firstTime]).toEqual([times.size, first?.[1] ?? Infinity]);
    if (first !== undefined && dice.chance(0.3)) {
      expect(queue.shift()).toBe(first[0]);
      times.delete(first[0]);
    }
    if (step % 500 === 0) for (const one of [queue, times]) one.clear();
  }
});
