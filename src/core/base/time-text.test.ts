import { expect, test } from 'vitest';
import { parseTime } from './time-text.ts';

test.each([
  '2026-01-31T05:05:00.481Z',
  '2026-01-31t05:05:00.481999z',
  '2026-01-31T14:05:00.481+09:00',
  '2026-01-31T14:05:00,481123456+0900',
  '2026-01-31 14:05:00.481+09',
  '2026-01-31 01:35:00.481 -0330',
  ' 2026-01-31 05:05:00.481 UTC\r',
])('%j is understood', text => expect(parseTime(text)).toBe(Date.UTC(2026, 0, 31, 5, 5, 0, 481)));

test.each([
  '2026-01-31T05:05:00',
  '2026-01-31',
  '2026-02-30T05:05Z',
  '2026-01-31T25:05Z',
  '2026-01-31 05:05 CST',
  '',
])('%j is no time', text => expect(parseTime(text)).toBeNaN());
