import { beforeEach, expect, test } from 'vitest';
import type { HttpExchange } from '../../grpc/server/http-call.ts';
import type { Member } from '../member/member.ts';
import { httpHandler } from './http.ts';

let hasTime: boolean;
let waiting: (() => void)[];
let answers: number[];
let handle: (path: string) => HttpExchange;

beforeEach(() => {
  hasTime = true;
  waiting = [];
  answers = [];
  const work = {
    hasTimeFor: () => hasTime,
    enqueue: (_: object, run: () => void) => waiting.push(run),
  };
  const handler = httpHandler({ member: { work } as unknown as Member, clientMetrics: () => '' });
  handle = path => {
    const end = () => answers.push(exchange.status);
    const exchange = {
      path,
      verb: 'GET',
      connection: {},
      setHeader() {},
      end,
    } as unknown as HttpExchange;
    handler(exchange);
    exchange.onEnd!();
    return exchange;
  };
});

test('every request waits when the turn has had its time, and is not begun for who has gone', async () => {
  hasTime = false;
  for (let i = 0; i < 1000; i++) handle('/version');
  const gone = handle('/version');
  expect([answers.length, waiting.length]).toEqual([0, 1001]);
  Object.assign(gone, { ended: true });
  for (const run of waiting) run();
  await expect.poll(() => answers).toEqual(Array(1000).fill(200));
});

test('a path that is none is not found, and no error', async () => {
  for (const url of ['//', 'http://[', '/%00/../none']) handle(url);
  await expect.poll(() => answers).toEqual([404, 404, 404]);
});
