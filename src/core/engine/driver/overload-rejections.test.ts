import { expect, test } from 'vitest';
import type { Clock } from '../../base/clock.ts';
import { refusalError } from './errors.ts';
import { OverloadRejections } from './overload-rejections.ts';

test('a flood of refused calls fails over several turns, each call once', () => {
  const turns: (() => void)[] = [];
  const refusals = new OverloadRejections({ endOfTurn: run => void turns.push(run) } as Clock);
  let failed = 0;
  const sink = { failed: () => void failed++ };
  for (let i = 0; i < 10_000; i++) refusals.add(sink, () => refusalError('overloaded'));
  const counts = [failed];
  for (const turn of turns) {
    turn();
    counts.push(failed);
  }
  expect(counts).toEqual([0, 4096, 8192, 10_000]);
});
