import { describe, expect, test } from 'vitest';
import { VirtualClock } from '../../../../test/support/virtual-clock.ts';
import { KontikiError } from '../../../core/base/errors.ts';
import type { ProposalSink } from '../../../core/engine/driver/driver-types.ts';
import { SessionClient } from './session-client.ts';

const NO_LEADER = new KontikiError('NO_LEADER', 'not-applied', 'no leader is known.');
const EXPIRED = new KontikiError('SESSION_EXPIRED', 'not-applied', 'the session was evicted.');
const LATE = new KontikiError('TIMEOUT', 'unknown', 'no answer in time.');

interface Attempt {
  readonly session: number;
  readonly sequence: number;
  readonly sink: ProposalSink;
}

/** Takes everything and answers when a test says so. */
class Target {
  readonly attempts: Attempt[] = [];
  readonly closed: number[] = [];
  opens = 0;
  refusal: KontikiError | null = null;

  openSession(sink: ProposalSink): void {
    this.opens += 1;
    if (this.refusal === null) sink.applied(this.opens, 1, 1);
    else sink.failed(this.refusal);
  }

  proposeInSession(session: number, sequence: number, _: Uint8Array, sink: ProposalSink): void {
    this.attempts.push({ session, sequence, sink });
  }

  closeSession(session: number, sink: ProposalSink): void {
    this.closed.push(session);
    sink.applied(null, 1, 1);
  }
}

function start(timeoutMs: number) {
  const clock = new VirtualClock();
  const target = new Target();
  const encode = () => new Uint8Array(1);
  const session = new SessionClient<number, string>(target, clock, encode, { timeoutMs });
  /** Each with what it ended as, and when. */
  const ends: string[] = [];
  const propose = (count: number) => {
    for (let i = 0; i < count; i++) {
      session.propose(i).then(
        result => ends.push(`${result} at ${clock.now()}`),
        ({ code, outcome }) => ends.push(`${code} ${outcome} at ${clock.now()}`),
      );
    }
  };
  return { clock, target, session, ends, propose };
}

describe('a session', () => {
  test('refuses each command at its time limit, also those that wait behind others', async () => {
    const { clock, ends, propose } = start(1000);
    propose(20);
    await clock.advance(999);
    expect(ends).toEqual([]);
    await clock.advance(1);
    const count = (end: string) => ends.filter(e => e === end).length;
    expect(count('TIMEOUT unknown at 1000')).toBe(8);
    expect(count('TIMEOUT not-applied at 1000')).toBe(12);
  });

  test('names why it could not begin when there was no leader all the time', async () => {
    const { clock, target, ends, propose } = start(1000);
    target.refusal = NO_LEADER;
    propose(2);
    await clock.advance(1100);
    expect(ends).toEqual(Array(2).fill('NO_LEADER not-applied at 1000'));
    const { opens } = target;
    await clock.advance(1000);
    expect(target.opens).toBe(opens);
  });

  test('that was evicted goes on in a new one with what was certainly not applied', async () => {
    const { clock, target, ends, propose } = start(1000);
    propose(1);
    await clock.settle();
    target.attempts[0]!.sink.failed(EXPIRED);
    await clock.settle();
    expect(target.attempts[1]).toMatchObject({ session: 2, sequence: 1 });
    target.attempts[1]!.sink.applied('done', 1, 1);
    await clock.settle();
    expect(ends).toEqual(['done at 0']);
  });

  test('that was evicted does not repeat what may have been applied', async () => {
    const { clock, target, ends, propose } = start(1000);
    propose(1);
    await clock.settle();
    target.attempts[0]!.sink.failed(LATE);
    await clock.advance(50);
    expect(target.attempts[1]).toMatchObject({ session: 1, sequence: 1 });
    target.attempts[1]!.sink.failed(EXPIRED);
    await clock.settle();
    expect(ends).toEqual(['SESSION_EXPIRED unknown at 50']);
    expect(target.attempts).toHaveLength(2);
  });

  test('gives the place of a late command on only once its last attempt has ended', async () => {
    const { clock, target, propose } = start(1000);
    propose(8);
    await clock.advance(1000);
    propose(1);
    await clock.settle();
    expect(target.attempts).toHaveLength(8);
    target.attempts[0]!.sink.failed(LATE);
    await clock.settle();
    expect(target.attempts.at(-1)).toMatchObject({ session: 1, sequence: 9 });
  });

  test('refuses what it has not sent when it is closed', async () => {
    const { clock, target, session, ends, propose } = start(1000);
    propose(9);
    await clock.settle();
    await session.close();
    await clock.settle();
    expect(ends).toEqual(['STOPPED not-applied at 0']);
    expect(target.closed).toEqual([1]);
  });
});
