import { expect, test } from 'vitest';
import { LocalExpiry } from './local-expiry.ts';

test('a grant expires in virtual time even if rounding leaves a rest that is too small to add to the clock', () => {
  for (let twelfths = 8000; twelfths < 9000; twelfths++) {
    let now = twelfths / 12;
    const timers: (() => void)[] = [];
    const after = (ms: number, fire: () => void) => {
      timers.push(() => {
        now += ms;
        fire();
      });
      return { cancel() {} };
    };
    let isOver = false;
    const expiry = new LocalExpiry({ now: () => now, after, endOfTurn() {} }, () => {
      isOver = true;
    });
    expiry.begin(expiry.timestamp, 1000);
    expiry.watch();
    for (let fired = 0; fired < 3; fired++) timers.shift()?.();
    expect(isOver, `from ${twelfths / 12} ms`).toBe(true);
  }
});
