// The Lease service. Grants, renewals and revocations are log commands, so any member can serve them, and a leader
// change neither extends nor shortens a lease. lease-keeper.ts advances the lease clock.

import { viewOf } from '../../../core/base/bytes.ts';
import { type ErrorStatus, etcdErrors } from '../../api/errors.ts';
import {
  decodeLeaseGrantRequest,
  decodeLeaseRevokeRequest,
  decodeLeaseTimeToLiveRequest,
  encodeLeaseGrantRequest,
  encodeLeaseGrantResponse,
  encodeLeaseLeasesResponse,
  encodeLeaseTimeToLiveResponse,
} from '../../api/lease-codec.ts';
import { toBytes } from '../../api/proto-writer.ts';
import type { StreamCall, UnaryCall } from '../../grpc/calls.ts';
import { EMPTY } from '../../kv/bytes.ts';
import { CommandTag, type LeaseGrantResult } from '../../kv/commands/command.ts';
import type { JobPosition } from '../../kv/job.ts';
import {
  clockOf,
  keysOfLease,
  leaseOf,
  leasesFrom,
  remainingMs,
} from '../../kv/mvcc/lease-table.ts';
import { leaseKey } from '../../kv/mvcc/record.ts';
import type { ResponseBudget } from '../../kv/mvcc/response-budget.ts';
import { isRefusal } from '../../kv/mvcc/store.ts';
import type { Rights } from '../access/rights.ts';
import type { Member } from '../member/member.ts';
import { encodeNothing, failWith, refuse, statusOf } from '../member/replies.ts';
import { answerInSteps, type SlicedJob } from './answer-steps.ts';
import { KeepAliveStream } from './keep-alive-stream.ts';
import { failIfNoLeader, readLinearizable } from './linearizable-reads.ts';
import type { ResultSink } from './log-requests.ts';
import { Renewals } from './renewals.ts';
import { proposeWrite } from './session-writes.ts';

/** The minimum TTL in election timeouts, as in etcd. A lease must outlast an election. */
const TTL_MIN_TIMEOUTS = 1.5;
/** The TTL of a lease granted implicitly for a lock or an election, as in etcd. */
const IMPLICIT_TTL_SECONDS = 60;
const ID_BYTES = 8;
const LISTED_BYTES = 16;

export class LeaseService {
  readonly #member: Member;
  readonly #renewals: Renewals;

  constructor(member: Member) {
    this.#member = member;
    this.#renewals = new Renewals(member.driver);
  }

  grant(call: UnaryCall, message: Uint8Array): void {
    const { id, ttl } = decodeLeaseGrantRequest(message);
    const seconds = Math.max(ttl, this.#ttlMin);
    // Choose the random id before proposing, because applying a command must be deterministic.
    const request = { id: id === 0n ? freshId(this.#member) : id, ttl: seconds };
    const command = this.#member.callers.command(
      call,
      CommandTag.LEASE_GRANT,
      toBytes(encodeLeaseGrantRequest, request),
    );
    this.#propose(call, command, result => {
      const { revision, ...granted } = result as LeaseGrantResult;
      const response = { ...granted, header: null, error: '' };
      this.#member.replies.send(call, revision, encodeLeaseGrantResponse, response);
    });
  }

  revoke(call: UnaryCall, message: Uint8Array): void {
    decodeLeaseRevokeRequest(message);
    this.#propose(
      call,
      this.#member.callers.command(call, CommandTag.LEASE_REVOKE, message),
      result => {
        const { revision } = result as { readonly revision: number };
        this.#member.replies.send(call, revision, encodeNothing, null);
      },
    );
  }

  keepAlive(call: StreamCall): void {
    new KeepAliveStream(this.#member, this.#renewals, call);
  }

  timeToLive(call: UnaryCall, message: Uint8Array): void {
    const { id, keys: withKeys } = decodeLeaseTimeToLiveRequest(message);
    this.#read(call, () =>
      answerInSteps(this.#member, {
        call,
        begin: responseBudget =>
          new KeysOfLease(this.#member, withKeys ? id : null, responseBudget),
        answer: keys => this.#answerTimeToLive(call, id, keys),
      }),
    );
  }

  leases(call: UnaryCall): void {
    const { kv, replies } = this.#member;
    const send = (ids: ReadonlySet<bigint> | ErrorStatus) => {
      if (isRefusal(ids)) {
        refuse(call, ids);
        return null;
      }
      const leases = [...ids].map(id => ({ id }));
      const response = { header: null, leases };
      replies.send(call, kv.store.readRevision, encodeLeaseLeasesResponse, response);
      return null;
    };
    const begin = (responseBudget: ResponseBudget) =>
      new AllLeases(this.#member, responseBudget, this.#member.callers.rightsOf(call));
    this.#read(call, () => answerInSteps(this.#member, { call, begin, answer: send }));
  }

  get #ttlMin(): number {
    return Math.ceil((TTL_MIN_TIMEOUTS * this.#member.config.electionTimeoutMs) / 1000);
  }

  #answerTimeToLive(call: UnaryCall, id: bigint, found: Uint8Array[]): null {
    const { kv, replies, callers } = this.#member;
    const rights = callers.rightsOf(call);
    // Other users' keys may have been attached to the lease during the read.
    const keys = rights === null ? found : found.filter(key => rights.read.has(key));
    const lease = leaseOf(kv.view, id);
    const leftMs = lease === undefined ? -1000 : remainingMs(lease, clockOf(kv.view));
    const ttl = Math.floor(leftMs / 1000);
    const response = { header: null, id, ttl, grantedTtl: lease?.ttl ?? 0, keys };
    replies.send(call, kv.store.readRevision, encodeLeaseTimeToLiveResponse, response);
    return null;
  }

  #propose(call: UnaryCall, command: Uint8Array, answer: (result: unknown) => void): void {
    proposeWrite(this.#member, call, command, {
      applied: result => {
        if (isRefusal(result as object)) refuse(call, result as ErrorStatus);
        else answer(result);
      },
      repeated() {},
      failed: error => {
        this.#member.measures.failedProposals += 1;
        failWith(call, error);
      },
    });
  }

  #read(call: UnaryCall, ready: () => void): void {
    if (!failIfNoLeader(this.#member, call)) readLinearizable(this.#member, call, ready);
  }
}

/** Passes on the lease that the caller named, or grants a 60-second lease that the caller must keep alive. */
export function withLease(
  member: Member,
  call: UnaryCall,
  asked: bigint,
  answered: ResultSink<bigint>,
): void {
  if (asked !== 0n) return answered.done(asked);
  const id = freshId(member);
  const request = toBytes(encodeLeaseGrantRequest, { id, ttl: IMPLICIT_TTL_SECONDS });
  member.driver.propose(member.callers.command(call, CommandTag.LEASE_GRANT, request), {
    applied: result =>
      isRefusal(result as object) ? answered.failed(result as ErrorStatus) : answered.done(id),
    failed: error => answered.failed(statusOf(error)),
  });
}

/** Collects a lease's keys in steps, because their number is unbounded. */
class KeysOfLease implements SlicedJob<Uint8Array[]> {
  readonly #member: Member;
  readonly #id: bigint | null;
  readonly #responseBudget: ResponseBudget;
  readonly #keys: Uint8Array[] = [];
  #next: Uint8Array;

  constructor(member: Member, id: bigint | null, responseBudget: ResponseBudget) {
    this.#member = member;
    this.#id = id;
    this.#responseBudget = responseBudget;
    this.#next = leaseKey(id ?? 0n);
  }

  get position(): JobPosition {
    return [this.#next];
  }

  step(budget: number): Uint8Array[] | null {
    if (this.#id === null) return this.#keys;
    const { keys, next } = keysOfLease(this.#member.kv.view, this.#id, this.#next, budget);
    for (const key of keys)
      if (this.#responseBudget.take(LISTED_BYTES + key.length)) this.#keys.push(key);
    if (next === null) return this.#keys;
    this.#next = next;
    return null;
  }

  abandon(): void {}
}

/** Collects all lease ids in order of expiry. A lease renewed during the scan is listed once, at its old position. */
class AllLeases implements SlicedJob<ReadonlySet<bigint> | ErrorStatus> {
  readonly #rights: Rights | null;
  readonly #member: Member;
  readonly #responseBudget: ResponseBudget;
  readonly #ids = new Set<bigint>();
  #next = EMPTY;

  constructor(member: Member, responseBudget: ResponseBudget, rights: Rights | null) {
    this.#rights = rights;
    this.#member = member;
    this.#responseBudget = responseBudget;
  }

  get position(): JobPosition {
    return [this.#next];
  }

  step(budget: number): ReadonlySet<bigint> | ErrorStatus | null {
    const { ids, next } = leasesFrom(this.#member.kv.view, this.#next, budget);
    const isForeign = (id: bigint): boolean =>
      this.#rights?.read.hasKeysOf(id, this.#member.kv.view) === false;
    if (ids.some(isForeign)) return etcdErrors.permissionDenied;
    for (const id of ids) if (this.#responseBudget.take(LISTED_BYTES, 0)) this.#ids.add(id);
    if (next === null) return this.#ids;
    this.#next = next;
    return null;
  }

  abandon(): void {}
}

/** Returns a random positive 63-bit id. The chance of a collision is negligible. */
function freshId({ host }: Member): bigint {
  const id = viewOf(host.randomBytes(ID_BYTES)).getBigInt64(0) & 0x7fff_ffff_ffff_ffffn;
  return id === 0n ? 1n : id;
}
