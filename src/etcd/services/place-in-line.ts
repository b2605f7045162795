// A position in the wait queue of a lock or an election: a key below the name, in the order of its creation, with
// the lease of its caller. etcd's clients make the same keys themselves, so all wait in one line.
//
// Each waits for the key before its own alone: when that is gone, one of them moves on and not all.

import { decodeKeyValue } from '../../api/common-codec.ts';
import { Code, type ErrorStatus } from '../../api/errors.ts';
import type { RequestOp, TxnRequest } from '../../api/kv.ts';
import type { UnaryCall } from '../../grpc/calls.ts';
import { EMPTY } from '../../kv/bytes.ts';
import type { Watcher } from '../../kv/watch/watcher.ts';
import type { Member } from '../member/member.ts';
import { failWith, refuse } from '../member/replies.ts';
import {
  type Answered,
  createdLastBefore,
  DELETIONS,
  get,
  hasNoneBefore,
  isWrittenOnce,
  put,
  remove,
  touch,
  transact,
  wasCreatedAt,
} from './log-requests.ts';
import type { Sharers } from './sharers.ts';

const SLASH = 47;

export interface Place {
  readonly key: Uint8Array;
  /** The revision that created the key: of two places the older one is first. */
  readonly revision: number;
  /** What the key has when it was already there; null when it is new. */
  readonly value: Uint8Array | null;
}

export function linePrefix(name: Uint8Array): Uint8Array {
  const prefix = new Uint8Array(name.length + 1);
  prefix.set(name);
  prefix[name.length] = SLASH;
  return prefix;
}

/** A lease has one place, however many calls name it. The second call writes the key again: that marks it as shared. */
export function takePlace(
  member: Member,
  call: UnaryCall,
  line: { readonly prefix: Uint8Array; readonly lease: bigint; readonly value: Uint8Array | null },
  answered: Answered<Place>,
): void {
  const key = Buffer.concat([line.prefix, Buffer.from(line.lease.toString(16))]);
  const mark = line.value === null ? touch(key) : put(key, line.value, line.lease);
  const request = {
    compare: [wasCreatedAt(key, 0)],
    success: [put(key, line.value ?? EMPTY, line.lease)],
    failure: [ifUnshared(key, mark), get(key)],
  };
  transact(member, call, request, {
    failed: status => answered.failed(status),
    done({ revision, responses }) {
      const [, there] = responses;
      if (there?.kind !== 'range') return answered.done({ key, revision, value: null });
      const kv = decodeKeyValue(there.range.encodedKvs[0]!);
      answered.done({ key, revision: kv.createRevision, value: kv.value });
    },
  });
}

function ifUnshared(key: Uint8Array, op: RequestOp): RequestOp {
  return { kind: 'txn', txn: { compare: [isWrittenOnce(key)], success: [op], failure: [] } };
}

/** Waits until nobody is before this place, for as long as the caller does. */
export class Waiting {
  readonly #member: Member;
  readonly #call: UnaryCall;
  readonly #prefix: Uint8Array;
  readonly #place: Place;
  readonly #first: () => void;
  /** Other calls that name the same lease share the place. */
  readonly #namesLease: boolean;
  readonly #sharers: Sharers;
  #watcher: Watcher | null = null;

  /** `first` is called once, when the place is the first and still there. */
  constructor(
    member: Member,
    call: UnaryCall,
    line: {
      readonly prefix: Uint8Array;
      readonly place: Place;
      readonly first: () => void;
      readonly namesLease: boolean;
      readonly sharers: Sharers;
    },
  ) {
    this.#member = member;
    this.#call = call;
    this.#prefix = line.prefix;
    this.#place = line.place;
    this.#first = line.first;
    this.#namesLease = line.namesLease;
    this.#sharers = line.sharers;
    line.sharers.add(line.place.revision, call);
    // Nobody would give up the place of a caller that is gone before its lease ends.
    call.onCancel = () => this.#cancelled();
    if (call.cancelled) this.#cancelled();
    else this.#look();
  }

  #look(): void {
    this.#stopWatching();
    if (this.#call.ended) return this.#stopWaiting();
    const before = createdLastBefore(this.#member, this.#prefix, this.#place.revision);
    if (before === null) return this.#checkPlace();
    const { watches, work } = this.#member;
    const gone = () => work.begin(this.#call.connection, () => this.#look());
    const options = { key: before.key, rangeEnd: EMPTY, startRevision: 0, ...DELETIONS };
    this.#watcher = watches.create(options, gone);
  }

  /** The lease may have ended while the place moved up: only the newest state tells. */
  #checkPlace(): void {
    this.#stopWaiting();
    this.#member.driver.read({
      ready: () => this.#answer(),
      failed: error => failWith(this.#call, error),
    });
  }

  #answer(): void {
    if (this.#call.ended) return;
    const refusal = this.#member.callers.admitAgain(this.#call);
    if (refusal !== null) return this.#turnAway(refusal);
    const { key, revision } = this.#place;
    const own = createdLastBefore(this.#member, key, revision + 1);
    if (own?.createRevision === revision) this.#first();
    else refuse(this.#call, SESSION_EXPIRED);
  }

  /**
   * The place of a refused caller would block the line. It goes before the answer, lest a second try find it
   * and then lose it. A place that was there before this call stays: its owner may hold the lock. So does
   * the place of a caller that only has to sign in again: its next call may have been given the lock already.
   */
  #turnAway(refusal: ErrorStatus): void {
    const done = (): void => refuse(this.#call, refusal);
    const mayBeShared = this.#namesLease && this.#member.callers.mayReturn(this.#call);
    if (this.#place.value !== null || mayBeShared) done();
    else this.#transact(this.#removal(), { done, failed: status => refuse(this.#call, status) });
  }

  /** A shared place that is the first stays: another call with its lease, at any member, may hold the lock by it. */
  #cancelled(): void {
    this.#stopWaiting();
    const { key, revision } = this.#place;
    if (this.#sharers.has(revision)) return;
    const txn = this.#removal();
    if (!this.#namesLease) return this.#transact(txn, IGNORED);
    const compare = [hasNoneBefore(this.#prefix, revision)];
    const removal: RequestOp = { kind: 'txn', txn };
    this.#transact({ compare, success: [ifUnshared(key, removal)], failure: [removal] }, IGNORED);
  }

  #removal(): TxnRequest {
    const { key, revision } = this.#place;
    return { compare: [wasCreatedAt(key, revision)], success: [remove(key)], failure: [] };
  }

  #transact(request: TxnRequest, answered: Answered<unknown>): void {
    const kind = this.#place.value === null ? 'undoCommand' : 'command';
    transact(this.#member, this.#call, request, answered, kind);
  }

  #stopWaiting(): void {
    this.#stopWatching();
    this.#sharers.delete(this.#place.revision, this.#call);
  }

  #stopWatching(): void {
    if (this.#watcher !== null) this.#member.watches.cancel(this.#watcher);
    this.#watcher = null;
  }
}

const IGNORED = { done() {}, failed() {} };
const SESSION_EXPIRED: ErrorStatus = {
  code: Code.FAILED_PRECONDITION,
  text: 'mutex: session is expired',
};
