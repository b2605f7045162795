// The wait queue of a lock or an election. Each waiter has a key under the name, attached to its lease, and the queue
// is ordered by create revision. etcd's clients create the same keys themselves, so all share one queue.
//
// Each waiter watches only its predecessor's key, so a release wakes one waiter instead of all.

import { concatBytes } from '../../../core/base/bytes.ts';
import { utf8Of } from '../../../core/base/utf8.ts';
import { decodeKeyValue } from '../../api/common-codec.ts';
import { Code, type ErrorStatus } from '../../api/errors.ts';
import type { RequestOp, TxnRequest } from '../../api/kv.ts';
import type { UnaryCall } from '../../grpc/calls.ts';
import { EMPTY } from '../../kv/bytes.ts';
import type { Watcher } from '../../kv/watch/watcher.ts';
import type { Member } from '../member/member.ts';
import { failWith, refuse } from '../member/replies.ts';
import {
  createdLastBefore,
  DELETIONS,
  get,
  hasNoneBefore,
  isWrittenOnce,
  put,
  type ResultSink,
  remove,
  touch,
  transact,
  wasCreatedAt,
} from './log-requests.ts';

const SLASH = 47;

export interface QueueEntry {
  readonly key: Uint8Array;
  /** The key's create revision. The entry with the lower revision is ahead. */
  readonly revision: number;
  /** The key's value if it already existed, or null if this call created it. */
  readonly value: Uint8Array | null;
}

export function queuePrefix(name: Uint8Array): Uint8Array {
  const prefix = new Uint8Array(name.length + 1);
  prefix.set(name);
  prefix[name.length] = SLASH;
  return prefix;
}

/**
 * Joins the queue. Calls with the same lease share one entry: the second call rewrites the key to mark it as shared.
 */
export function joinQueue(
  member: Member,
  call: UnaryCall,
  queue: { readonly prefix: Uint8Array; readonly lease: bigint; readonly value: Uint8Array | null },
  answered: ResultSink<QueueEntry>,
): void {
  const key = concatBytes([queue.prefix, utf8Of(queue.lease.toString(16))]);
  const mark = queue.value === null ? touch(key) : put(key, queue.value, queue.lease);
  const request = {
    compare: [wasCreatedAt(key, 0)],
    success: [put(key, queue.value ?? EMPTY, queue.lease)],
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

/** Waits until an entry reaches the head of the queue, or the call is cancelled. */
export class QueueWaiter {
  readonly #member: Member;
  readonly #call: UnaryCall;
  readonly #prefix: Uint8Array;
  readonly #entry: QueueEntry;
  readonly #first: () => void;
  /** Whether the caller supplied the lease. Other calls with the same lease then share the entry. */
  readonly #namesLease: boolean;
  readonly #sharers: EntrySharers;
  #watcher: Watcher | null = null;

  /** `first` is called once, when the entry is at the head of the queue and still exists. */
  constructor(
    member: Member,
    call: UnaryCall,
    queue: {
      readonly prefix: Uint8Array;
      readonly entry: QueueEntry;
      readonly first: () => void;
      readonly namesLease: boolean;
      readonly sharers: EntrySharers;
    },
  ) {
    this.#member = member;
    this.#call = call;
    this.#prefix = queue.prefix;
    this.#entry = queue.entry;
    this.#first = queue.first;
    this.#namesLease = queue.namesLease;
    this.#sharers = queue.sharers;
    queue.sharers.add(queue.entry.revision, call);
    // Remove a cancelled caller's entry, which would otherwise block the queue until its lease expires.
    call.onCancel = () => this.#cancelled();
    if (call.cancelled) this.#cancelled();
    else this.#checkPredecessor();
  }

  #checkPredecessor(): void {
    this.#stopWatching();
    if (this.#call.ended) return this.#stopWaiting();
    const before = createdLastBefore(this.#member, this.#prefix, this.#entry.revision);
    if (before === null) return this.#checkEntry();
    const { watches, work } = this.#member;
    const gone = () => work.enqueue(this.#call.connection, () => this.#checkPredecessor());
    const options = { key: before.key, rangeEnd: EMPTY, startRevision: 0, ...DELETIONS };
    this.#watcher = watches.create(options, gone);
  }

  /** Checks with a linearizable read that the entry still exists. Its lease may have expired during the wait. */
  #checkEntry(): void {
    this.#stopWaiting();
    this.#member.driver.read({
      ready: () => this.#answer(),
      failed: error => failWith(this.#call, error),
    });
  }

  #answer(): void {
    if (this.#call.ended) return;
    const refusal = this.#member.callers.reauthorize(this.#call);
    if (refusal !== null) return this.#reject(refusal);
    const { key, revision } = this.#entry;
    const own = createdLastBefore(this.#member, key, revision + 1);
    if (own?.createRevision === revision) this.#first();
    else refuse(this.#call, SESSION_EXPIRED);
  }

  /**
   * Rejects a caller that has lost its rights. Its entry would block the queue, so it is removed, and before the
   * response, so that a retry can't find the entry and then lose it. An entry that predates this call stays, because
   * its owner may hold the lock. So does the entry of a caller that only has to authenticate again, because its next
   * call may already have acquired the lock.
   */
  #reject(refusal: ErrorStatus): void {
    const done = (): void => refuse(this.#call, refusal);
    const mayBeShared = this.#namesLease && this.#member.callers.mayRetryAfterSignIn(this.#call);
    if (this.#entry.value !== null || mayBeShared) done();
    else this.#transact(this.#removal(), { done, failed: status => refuse(this.#call, status) });
  }

  /**
   * Removes the entry of a cancelled call. A shared entry at the head stays: another call with the same lease, on any
   * member, may hold the lock through it.
   */
  #cancelled(): void {
    this.#stopWaiting();
    const { key, revision } = this.#entry;
    if (this.#sharers.has(revision)) return;
    const txn = this.#removal();
    if (!this.#namesLease) return this.#transact(txn, IGNORED);
    const compare = [hasNoneBefore(this.#prefix, revision)];
    const removal: RequestOp = { kind: 'txn', txn };
    this.#transact({ compare, success: [ifUnshared(key, removal)], failure: [removal] }, IGNORED);
  }

  #removal(): TxnRequest {
    const { key, revision } = this.#entry;
    return { compare: [wasCreatedAt(key, revision)], success: [remove(key)], failure: [] };
  }

  #transact(request: TxnRequest, answered: ResultSink<unknown>): void {
    const kind = this.#entry.value === null ? 'undoCommand' : 'command';
    transact(this.#member, this.#call, request, answered, kind);
  }

  #stopWaiting(): void {
    this.#stopWatching();
    this.#sharers.delete(this.#entry.revision, this.#call);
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

/** Tracks the calls on this member that share a wait queue entry because they name the same lease. */
export class EntrySharers {
  /** The calls, by the create revision of their entry. */
  readonly #calls = new Map<number, Set<object>>();

  add(revision: number, call: object): void {
    this.#calls.set(revision, (this.#calls.get(revision) ?? new Set()).add(call));
  }

  delete(revision: number, call: object): void {
    const calls = this.#calls.get(revision);
    calls?.delete(call);
    if (calls?.size === 0) this.#calls.delete(revision);
  }

  has(revision: number): boolean {
    return this.#calls.has(revision);
  }
}
