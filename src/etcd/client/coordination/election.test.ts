import { expect, test } from 'vitest';
import { type ErrorStatus, etcdErrors } from '../../api/errors.ts';
import type { RangeResponse } from '../../api/kv.ts';
import { ClientError } from '../client-error.ts';
import { CLOSED } from '../rpc/failure.ts';
import type { Watch } from '../watch/watch.ts';
import { leaders } from './election.ts';

const { noLeader, permissionDenied } = etcdErrors;

/** Each read gets the next of `answers`: the token of a leader, or an error. */
function leadersOf(answers: (number | ErrorStatus)[], signal?: AbortSignal) {
  const range = async () => {
    const answer = answers.shift() ?? noLeader;
    if (typeof answer !== 'number')
      throw new ClientError({ ...answer, outcome: null, endpoint: '' });
    return { kvs: [{ createRevision: answer, modRevision: answer }] } as RangeResponse;
  };
  const watch = () => ({ next: async () => ({ done: false }), return() {} }) as unknown as Watch;
  return leaders({ range, watch }, 'work', signal);
}

test('observing an election goes on through an outage', async () => {
  const all = leadersOf([1, noLeader, noLeader, 2]);
  expect([(await all.next()).value?.token, (await all.next()).value?.token]).toEqual([1, 2]);
});

test('the first read fails like any other call', async () => {
  await expect(leadersOf([noLeader, 1]).next()).rejects.toThrow(noLeader.text);
});

test.each([permissionDenied, { ...noLeader, text: CLOSED }])(
  'it ends with "$text"',
  async error => {
    const all = leadersOf([1, error, 2]);
    await all.next();
    await expect(all.next()).rejects.toThrow(error.text);
  },
);

test('the signal ends it during an outage', async () => {
  const stop = new AbortController();
  const all = leadersOf([1], stop.signal);
  await all.next();
  const next = all.next();
  setImmediate(() => stop.abort());
  expect((await next).done).toBe(true);
});
