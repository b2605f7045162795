// The Election service: the first candidate in the wait queue is the leader, and its key holds the proclaimed value.

import type { KeyValue } from '../../api/common.ts';
import type { LeaderKey } from '../../api/concurrency.ts';
import {
  decodeCampaignRequest,
  decodeLeaderRequest,
  decodeProclaimRequest,
  decodeResignRequest,
  encodeCampaignResponse,
  encodeLeaderResponse,
} from '../../api/concurrency-codec.ts';
import { Code, type ErrorStatus, plainErrors } from '../../api/errors.ts';
import type { RequestOp } from '../../api/kv.ts';
import type { StreamCall, UnaryCall } from '../../grpc/calls.ts';
import type { StatusCode } from '../../grpc/status.ts';
import { compareBytes, prefixEnd } from '../../kv/bytes.ts';
import type { Watcher } from '../../kv/watch/watcher.ts';
import type { Member } from '../member/member.ts';
import { encodeNothing, refuse, statusOf } from '../member/replies.ts';
import { withLease } from './lease-service.ts';
import { readLinearizable } from './linearizable-reads.ts';
import { CHANGES, createdFirst, put, remove, transact, wasCreatedAt } from './log-requests.ts';
import {
  EntrySharers,
  joinQueue,
  type QueueEntry,
  QueueWaiter,
  queuePrefix,
} from './wait-queue.ts';

export class ElectionService {
  readonly #member: Member;
  readonly #sharers = new EntrySharers();
  readonly #observers = new Set<Observer>();

  constructor(member: Member) {
    this.#member = member;
  }

  campaign(call: UnaryCall, message: Uint8Array): void {
    const { name, lease: asked, value } = decodeCampaignRequest(message);
    const prefix = queuePrefix(name);
    const failed = (status: ErrorStatus) => refuse(call, status);
    const wait = (entry: QueueEntry, lease: bigint) => {
      const leader = { name, key: entry.key, rev: entry.revision, lease };
      const first = () => this.#answerCampaign(call, leader);
      const sharers = this.#sharers;
      new QueueWaiter(this.#member, call, {
        prefix,
        entry,
        first,
        sharers,
        namesLease: asked !== 0n,
      });
    };
    const onQueued = (entry: QueueEntry, lease: bigint) => {
      const isSame = entry.value === null || compareBytes(entry.value, value) === 0;
      if (isSame) return wait(entry, lease);
      // A repeated campaign replaces the value.
      const op = put(entry.key, value, lease);
      this.#transactIfOwner(call, entry.key, entry.revision, op, {
        done: () => wait(entry, lease),
        failed,
      });
    };
    withLease(this.#member, call, asked, {
      failed,
      done: lease => {
        const done = (entry: QueueEntry) => onQueued(entry, lease);
        joinQueue(this.#member, call, { prefix, lease, value }, { done, failed });
      },
    });
  }

  proclaim(call: UnaryCall, message: Uint8Array): void {
    const { leader, value } = decodeProclaimRequest(message);
    if (leader === null) return refuse(call, LEADER_MISSING);
    this.#transactIfOwner(call, leader.key, leader.rev, put(leader.key, value, leader.lease), {
      failed: status => refuse(call, status),
      done: ({ revision, succeeded }) => {
        if (!succeeded) return refuse(call, NOT_LEADER);
        this.#member.replies.send(call, revision, encodeNothing, null);
      },
    });
  }

  /** Gives up leadership. Also succeeds if the caller is no longer the leader. */
  resign(call: UnaryCall, message: Uint8Array): void {
    const { leader } = decodeResignRequest(message);
    if (leader === null) return refuse(call, LEADER_MISSING);
    this.#transactIfOwner(call, leader.key, leader.rev, remove(leader.key), {
      failed: status => refuse(call, status),
      done: ({ revision }) => this.#member.replies.send(call, revision, encodeNothing, null),
    });
  }

  leader(call: UnaryCall, message: Uint8Array): void {
    const prefix = queuePrefix(decodeLeaderRequest(message).name);
    readLinearizable(this.#member, call, () => {
      const kv = createdFirst(this.#member, prefix);
      if (kv === null) return refuse(call, NO_LEADER);
      const { replies, kv: machine } = this.#member;
      const response = { header: null, kv };
      replies.send(call, machine.store.readRevision, encodeLeaderResponse, response);
    });
  }

  observe(call: StreamCall, message: Uint8Array): void {
    const prefix = queuePrefix(decodeLeaderRequest(message).name);
    const ended = (observer: Observer) => this.#observers.delete(observer);
    this.#observers.add(new Observer(this.#member, call, { prefix, ended }));
  }

  close(): void {
    for (const observer of [...this.#observers]) observer.end();
  }

  #transactIfOwner(
    call: UnaryCall,
    key: Uint8Array,
    revision: number,
    op: RequestOp,
    answered: Parameters<typeof transact>[3],
  ): void {
    const request = { compare: [wasCreatedAt(key, revision)], success: [op], failure: [] };
    transact(this.#member, call, request, answered);
  }

  #answerCampaign(call: UnaryCall, leader: LeaderKey): void {
    const { kv, replies } = this.#member;
    const response = { header: null, leader };
    replies.send(call, kv.store.readRevision, encodeCampaignResponse, response);
  }
}

/** Streams the current leader and its value to a caller on every change. Intermediate changes may be skipped. */
class Observer {
  readonly #member: Member;
  readonly #call: StreamCall;
  readonly #prefix: Uint8Array;
  readonly #ended: (observer: Observer) => void;
  #watcher: Watcher | null = null;
  #lastSent: KeyValue | null = null;
  #isBlocked = false;

  constructor(
    member: Member,
    call: StreamCall,
    line: { readonly prefix: Uint8Array; readonly ended: (observer: Observer) => void },
  ) {
    this.#member = member;
    this.#call = call;
    this.#prefix = line.prefix;
    this.#ended = line.ended;
    call.onCancel = () => this.#release();
    call.onDrain = () => {
      this.#isBlocked = false;
      this.#sendLeader();
    };
    call.sendHeaders();
    member.driver.read({
      ready: () => this.#begin(),
      failed: error => this.#fail(statusOf(error)),
    });
  }

  end(): void {
    this.#fail({ code: Code.UNAVAILABLE, text: 'etcdserver: server stopped' });
  }

  #begin(): void {
    if (this.#call.ended) return;
    const { watches } = this.#member;
    const range = { key: this.#prefix, rangeEnd: prefixEnd(this.#prefix) ?? Uint8Array.of(0) };
    const watcher = watches.create({ ...range, startRevision: 0, ...CHANGES }, () =>
      this.#onChange(),
    );
    this.#watcher = watcher;
    this.#sendLeader();
  }

  #onChange(): void {
    this.#member.work.enqueue(this.#call.connection, () => this.#sendLeader());
  }

  #sendLeader(): void {
    const watcher = this.#watcher;
    if (watcher === null || this.#isBlocked) return;
    const refusal = this.#member.callers.reauthorize(this.#call);
    if (refusal !== null) return this.#fail(refusal);
    // Discard the events: they only signal a change, and the latest state is read below.
    while (this.#member.watches.take(watcher, Infinity, Infinity) !== null);
    const kv = createdFirst(this.#member, this.#prefix);
    if (kv === null || kv.modRevision === this.#lastSent?.modRevision) return;
    this.#lastSent = kv;
    const { replies, kv: machine } = this.#member;
    const response = { header: null, kv };
    const message = replies.message(machine.store.readRevision, encodeLeaderResponse, response);
    this.#isBlocked = !this.#call.send(message);
  }

  #fail({ code, text }: ErrorStatus): void {
    this.#release();
    this.#call.end(code as StatusCode, text);
  }

  #release(): void {
    if (this.#watcher !== null) this.#member.watches.cancel(this.#watcher);
    this.#watcher = null;
    this.#ended(this);
  }
}

/** These errors have etcd's texts, which its clients match, but more specific codes than UNKNOWN. */
const NOT_LEADER = { code: Code.FAILED_PRECONDITION, text: plainErrors.electionNotLeader.text };
const NO_LEADER = { code: Code.NOT_FOUND, text: plainErrors.electionNoLeader.text };
const LEADER_MISSING = {
  code: Code.INVALID_ARGUMENT,
  text: plainErrors.electionLeaderMissing.text,
};
