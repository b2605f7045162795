import { expect, test } from 'vitest';
import { VirtualClock } from '../../../../test/support/virtual-clock.ts';
import type { Entry } from '../../../core/raft/types.ts';
import { DirectAnswers } from './direct-answers.ts';
import type { Reply, SinkName } from './forwarded.ts';

function setUp() {
  const clock = new VirtualClock();
  const answers = new DirectAnswers(clock);
  const results: unknown[] = [];
  const call = (name: SinkName, ...args: unknown[]) => {
    const ofReplica = Promise.withResolvers<Reply>();
    const record = (result: unknown) => results.push(result);
    answers.track(name, args, ofReplica.promise).then(record, record);
    return ofReplica;
  };
  const apply = (session: number, sequence: number, index: number) => {
    answers.applied([{ session, sequence, index, term: 2 } as Entry], [`reply ${index}`]);
    return clock.advance(1);
  };
  return { clock, answers, results, call, apply };
}

test('only the command with the same session and sequence answers a call', async () => {
  const { results, call, apply } = setUp();
  call('read');
  call('proposeInSession', 7, 1);
  await apply(8, 1, 10);
  await apply(7, 2, 11);
  await apply(7, 1, 12);
  expect(results).toEqual([['reply 12', 12, 2]]);
});

test('each call of a caller that waits for its answers gets a direct one', async () => {
  const { results, call, apply } = setUp();
  for (const sequence of [1, 2, 3]) {
    call('proposeInSession', 7, sequence);
    await apply(7, sequence, 10 + sequence);
  }
  expect(results).toHaveLength(3);
});

test('no answer overtakes that of an earlier write', async () => {
  const { results, call, apply } = setUp();
  call('propose');
  call('proposeInSession', 7, 1);
  await apply(7, 1, 11);
  expect(results).toEqual([]);
});

test('a call that the replica has failed stays failed, and its retry is answered directly', async () => {
  const { clock, results, call, apply } = setUp();
  call('proposeInSession', 7, 1).reject('leader changed');
  await clock.advance(1);
  call('proposeInSession', 7, 1);
  await apply(7, 1, 11);
  expect(results).toEqual(['leader changed', ['reply 11', 11, 2]]);
});

test.each(['resolve', 'reject'] as const)(
  'an answer is ahead until the replica calls %s()',
  async end => {
    const { clock, answers, results, call, apply } = setUp();
    const ofReplica = call('proposeInSession', 7, 1);
    await apply(7, 1, 11);
    expect(answers.aheadIndex).toBe(11);
    ofReplica[end](null);
    await clock.advance(1);
    expect([answers.aheadIndex, results.length]).toEqual([0, 1]);
  },
);
