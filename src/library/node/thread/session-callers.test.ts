import { expect, test } from 'vitest';
import { stoppedError } from '../../../core/base/errors.ts';
import type { ProposalSink } from '../../../core/engine/driver/driver-types.ts';
import { type Entry, NO_DATA } from '../../../core/engine/raft/types.ts';
import { SessionCallers } from './session-callers.ts';

function entryOf(session: number, sequence: number): Entry {
  return { term: 2, index: 9, kind: 'command', data: NO_DATA, session, sequence, config: null };
}

function caller(): ProposalSink & { readonly answers: unknown[] } {
  const answers: unknown[] = [];
  return {
    answers,
    applied: (...answer) => void answers.push(answer),
    failed: ({ code }) => void answers.push(code),
  };
}

test('a caller gets the reply of its own command, and no later answer', () => {
  const callers = new SessionCallers();
  const own = caller();
  const fromThread = callers.add(5, 1, own);
  callers.applied([entryOf(6, 1), entryOf(5, 2), entryOf(5, 1)], ['a', 'b', 'c']);
  fromThread.applied('c', 9, 2);
  fromThread.failed(stoppedError('unknown'));
  expect(own.answers).toEqual([['c', 9, 2]]);
});

test('a retry gets the reply of a failed attempt that is applied after all', () => {
  const callers = new SessionCallers();
  const first = caller();
  const retry = caller();
  callers.add(5, 1, first).failed(stoppedError('unknown'));
  callers.add(5, 1, retry);
  callers.applied([entryOf(5, 1)], ['a']);
  expect(first.answers).toEqual(['STOPPED']);
  expect(retry.answers).toEqual([['a', 9, 2]]);
});
