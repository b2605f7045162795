import { setImmediate as settle } from 'node:timers/promises';
import { expect, test, vi } from 'vitest';
import { OpenRequests } from './open-requests.ts';

function withRequests(...all: object[]) {
  const requests = new OpenRequests();
  const added = all.map(one => ({ isEndless: false, cut: vi.fn(), ...one }));
  for (const one of added) requests.all.add(one);
  return { requests, added };
}

test('a stop waits until each request has ended or become endless', async () => {
  const { requests, added } = withRequests({}, {}, { isEndless: true });
  const finished = vi.fn();
  void requests.finished().then(finished);
  requests.delete(added[0]!);
  await settle();
  expect(finished).not.toHaveBeenCalled();
  added[1]!.isEndless = true;
  requests.changed();
  await settle();
  expect(finished).toHaveBeenCalled();
  await requests.finished();
});

test('it cuts the endless requests, or all', () => {
  const { requests, added } = withRequests({}, { isEndless: true });
  requests.cut('endless');
  requests.cut('all');
  expect(added.map(({ cut }) => cut.mock.calls.length)).toEqual([1, 2]);
});

test('an answer is progress once, and a slow client while it lasts', () => {
  const { requests } = withRequests({});
  requests.hasAnswered = true;
  expect([requests.showProgress(), requests.showProgress()]).toEqual([true, false]);
  expect(withRequests({}, { waitsForClient: true }).requests.showProgress()).toBe(true);
});
