// The Lock service: the first caller in the wait queue holds the lock, for as long as its lease lives.

import {
  decodeLockRequest,
  decodeUnlockRequest,
  encodeLockResponse,
} from '../../api/concurrency-codec.ts';
import { type ErrorStatus, etcdErrors } from '../../api/errors.ts';
import type { UnaryCall } from '../../grpc/calls.ts';
import type { Member } from '../member/member.ts';
import { encodeNothing, refuse } from '../member/replies.ts';
import { withLease } from './lease-service.ts';
import { remove, transact } from './log-requests.ts';
import {
  EntrySharers,
  joinQueue,
  type QueueEntry,
  QueueWaiter,
  queuePrefix,
} from './wait-queue.ts';

export class LockService {
  readonly #member: Member;
  readonly #sharers = new EntrySharers();

  constructor(member: Member) {
    this.#member = member;
  }

  lock(call: UnaryCall, message: Uint8Array): void {
    const { name, lease: asked } = decodeLockRequest(message);
    const prefix = queuePrefix(name);
    const failed = (status: ErrorStatus) => refuse(call, status);
    const wait = (entry: QueueEntry) => {
      const first = () => this.#answer(call, entry.key);
      const sharers = this.#sharers;
      new QueueWaiter(this.#member, call, {
        prefix,
        entry,
        first,
        sharers,
        namesLease: asked !== 0n,
      });
    };
    withLease(this.#member, call, asked, {
      failed,
      done: lease => {
        joinQueue(this.#member, call, { prefix, lease, value: null }, { done: wait, failed });
      },
    });
  }

  /** Releases a lock. Also succeeds if the key no longer exists. */
  unlock(call: UnaryCall, message: Uint8Array): void {
    const { key } = decodeUnlockRequest(message);
    if (key.length === 0) return refuse(call, etcdErrors.emptyKey);
    const request = { compare: [], success: [remove(key)], failure: [] };
    transact(this.#member, call, request, {
      done: ({ revision }) => this.#member.replies.send(call, revision, encodeNothing, null),
      failed: status => refuse(call, status),
    });
  }

  #answer(call: UnaryCall, key: Uint8Array): void {
    const { kv, replies } = this.#member;
    replies.send(call, kv.store.readRevision, encodeLockResponse, { header: null, key });
  }
}
