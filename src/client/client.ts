// A client of the etcd v3 API, for any etcd-compatible server. It knows several endpoints and goes
// on with the next when one fails; what it repeats and what not is told in caller.ts.
//
//     await using client = new EtcdClient({ endpoints: ['localhost:2379'] });
//     await client.put('greeting', 'hello');
//     const kv = await client.get('greeting');

import type { MembersResponse } from '../api/cluster.ts';
import type { KeyValue } from '../api/common.ts';
import { ServingStatus } from '../api/health.ts';
import type {
  CompactionResponse,
  DeleteRangeResponse,
  PutResponse,
  RangeResponse,
  TxnRequest,
  TxnResponse,
} from '../api/kv.ts';
import type { HashKVResponse, SnapshotResponse, StatusResponse } from '../api/maintenance.ts';
import { methods } from '../api/methods.ts';
import type { AppendResponse, UpgradeResponse } from '../api/store.ts';
import { emptyTxnRequest } from '../api/txn-codec.ts';
import type { ChannelOptions } from '../grpc/options.ts';
import { systemClock } from '../node/system-clock.ts';
import { type Call, Caller, type CallSettings } from './caller.ts';
import { calls } from './calls.ts';
import { isAnswerTooLarge, isUnknownCall } from './client-error.ts';
import { type ElectOptions, elect, type Leader, leaders } from './election.ts';
import { EndpointList } from './endpoints.ts';
import type { Lease } from './lease.ts';
import { type LeaseOptions, Leases } from './leases.ts';
import { type Lock, type LockOptions, Locks } from './lock.ts';
import { type ListOptions, Members } from './members.ts';
import {
  type Bytes,
  bytesOf,
  type DeleteOptions,
  deleteRequest,
  filled,
  type Keys,
  type PutOptions,
  prefixRange,
  putRequest,
  type RangeOptions,
  rangeOf,
  rangeRequest,
} from './operations.ts';
import { Renewals } from './renewals.ts';
import {
  type ScheduledRun,
  type ScheduleHandle,
  type ScheduleOptions,
  schedule,
} from './schedules.ts';
import { Sessions } from './sessions.ts';
import { SharedMap } from './shared-map.ts';
import { type SnapshotOptions, snapshotParts } from './snapshot.ts';
import type { ClientTls } from './tls.ts';
import { Watch, type WatchOptions } from './watch.ts';

export interface ClientOptions {
  /** 'host:port', 'http://host:port' or 'https://host:port'; at least one. */
  readonly endpoints: readonly string[];
  /** For https endpoints, and then for those without a scheme as well. */
  readonly tls?: ClientTls;
  /** For every call that sets no own deadline. */
  readonly deadlineMs?: number;
  /** Sent with every call, names in lower case: `token` or `hasleader`, for example. */
  readonly metadata?: Readonly<Record<string, string>>;
  /**
   * False: a write is sent once, as to servers of etcd, and an answer that is lost leaves its outcome unknown.
   * Takes less of this process when very many are under way. Default true: it takes effect once, however often
   * it has to be sent.
   */
  readonly repeatWrites?: boolean;
  /** Settings of the connection to each endpoint. */
  readonly channel?: ChannelOptions;
}

/** For calls about one server: which of the endpoints. Default: the one in use. */
export interface ServerSettings extends CallSettings {
  readonly endpoint?: string;
}

const DEADLINE_MS = 5_000;
/** A server that does not take a connection within this time is passed over. */
const CONNECT_MS = 2_000;
/** getAll() reads this many keys a call, so that no answer is huge. */
const PAGE_KEYS = 1_000;

const NO_APPEND =
  'the server has no append: it is one of etcd, or older than this client. A transaction with when.modRevision() can do the same';

/** Every method rejects with a ClientError, or with a TypeError for what no request can be made of. */
export class EtcdClient implements AsyncDisposable {
  readonly #endpoints: EndpointList;
  readonly #caller: Caller;
  readonly #sessions: Sessions;
  readonly #locks: Locks;
  readonly #renewals: Renewals;
  readonly #watches = new Set<Watch>();
  readonly leases: Leases;
  readonly members: Members;

  /** Opens no connection yet. Throws a ClientError if an endpoint is malformed. */
  constructor(options: ClientOptions) {
    const channel = { connectMs: CONNECT_MS, ...options.channel };
    this.#endpoints = new EndpointList(options.endpoints, channel, options.tls);
    this.#caller = new Caller(this.#endpoints, {
      deadlineMs: options.deadlineMs ?? DEADLINE_MS,
      metadata: options.metadata ?? {},
    });
    const caller = this.#caller;
    const clock = systemClock;
    this.#sessions = new Sessions(caller, options.repeatWrites ?? true);
    this.#renewals = new Renewals(caller.streams(methods.lease.keepAlive.path), clock);
    this.leases = new Leases({ caller, sessions: this.#sessions, renewals: this.#renewals, clock });
    this.members = new Members(caller);
    const watch = (key: string, watched: WatchOptions) => this.watch(key, watched);
    this.#locks = new Locks({ clock, caller, leases: this.leases, watch });
  }

  /** The endpoints as host:port, or https://host:port. */
  get endpoints(): readonly string[] {
    return this.#endpoints.all.map(endpoint => endpoint.address);
  }

  async put(
    key: Bytes,
    value: Bytes,
    options: PutOptions & CallSettings = {},
  ): Promise<PutResponse> {
    const { deadlineMs: _, signal: __, ...fields } = options;
    return this.#write(calls.put, putRequest(key, value, fields), options);
  }

  /** The key's newest state, or that at `revision`; null if it does not exist there. */
  async get(key: Bytes, options: RangeOptions & CallSettings = {}): Promise<KeyValue | null> {
    const response = await this.range(key, options);
    return response.kvs[0] ?? null;
  }

  async range(keys: Keys, options: RangeOptions & CallSettings = {}): Promise<RangeResponse> {
    const { deadlineMs: _, signal: __, ...fields } = options;
    return this.#caller.call(calls.range, rangeRequest(keys, fields), options);
  }

  /**
   * All keys with a prefix, in order, as of one revision. Read in pages: rejects with "compacted"
   * if a compaction overtakes the reading.
   */
  async getAll(prefix: Bytes, settings: CallSettings = {}): Promise<KeyValue[]> {
    const { key: start, rangeEnd } = prefixRange(prefix);
    const found: KeyValue[] = [];
    let key = start;
    let revision = 0;
    let limit = PAGE_KEYS;
    for (;;) {
      const options = { ...settings, limit, revision };
      const page = await this.range({ key, rangeEnd }, options).catch(error => {
        if (limit === 1 || !isAnswerTooLarge(error)) throw error;
        return null;
      });
      if (page === null) {
        limit = Math.ceil(limit / 2);
        continue;
      }
      for (const one of page.kvs) found.push(one);
      const last = page.kvs.at(-1);
      if (!page.more || last === undefined) return found;
      if (revision === 0) revision = page.header?.revision ?? 0;
      // The smallest key behind the last one.
      key = new Uint8Array(last.key.length + 1);
      key.set(last.key);
    }
  }

  async delete(
    keys: Keys,
    options: DeleteOptions & CallSettings = {},
  ): Promise<DeleteRangeResponse> {
    const { deadlineMs: _, signal: __, ...fields } = options;
    return this.#write(calls.delete, deleteRequest(keys, fields), options);
  }

  /**
   * Puts a value behind the one that the key has, in one step; a key that does not exist begins with it. Needs a
   * Kontiki server. Resolves to the length of the whole value, in bytes.
   */
  append(key: Bytes, value: Bytes, settings: CallSettings = {}): Promise<AppendResponse> {
    const request = { key: bytesOf(key, 'the key'), value: bytesOf(value, 'the value') };
    return this.#write(calls.append, request, settings).catch(error => {
      throw isUnknownCall(error) ? error.withText(NO_APPEND) : error;
    });
  }

  /** See `when` and `op` for its parts. */
  async txn(request: Partial<TxnRequest>, settings: CallSettings = {}): Promise<TxnResponse> {
    const whole = filled(emptyTxnRequest(), request);
    if (isReadOnly(whole)) return this.#caller.call(calls.repeatableTxn, whole, settings);
    return this.#write(calls.txn, whole, settings);
  }

  /** Drops the history before `revision`. With `physical`, waits until it is gone from the disk. */
  compact(
    revision: number,
    options: { readonly physical?: boolean } & CallSettings = {},
  ): Promise<CompactionResponse> {
    const request = { revision, physical: options.physical ?? false };
    return this.#caller.call(calls.compact, request, options);
  }

  /**
   * Changes of a key, or of the keys in a range such as prefixRange('config/'), as they are made:
   *
   *     for await (const { events } of client.watch(prefixRange('config/'))) ...
   *
   * Goes on by itself at another server when one is lost. Leaving the loop ends it.
   */
  watch(keys: Keys, options: WatchOptions = {}): Watch {
    const streams = this.#caller.streams(methods.watch.watch.path);
    const watch = new Watch(streams, rangeOf(keys), options, ended => this.#watches.delete(ended));
    this.#watches.add(watch);
    return watch;
  }

  /** A lease that is kept alive until it is released: `await using lease = await client.lease()`. */
  lease(options: LeaseOptions = {}): Promise<Lease> {
    return this.leases.lease(options);
  }

  /**
   * Resolves once this caller, of all at all servers, holds the lock of that name. It is renewed until it is
   * released: `await using lock = await client.lock('invoices')`. Rejects with a LockError.
   */
  lock(name: string, options: LockOptions = {}): Promise<Lock> {
    return this.#locks.lock(name, options);
  }

  /**
   * Runs `run` in one process at a time, of all that stand for election under this name. When it loses the
   * election its signal is aborted, and this process stands again once `run` has ended. Resolves to what `run`
   * returns while elected, or to undefined once `options.signal` or close() has ended it.
   */
  elect<T>(
    name: string,
    run: (leadership: Lock) => T | Promise<T>,
    options: ElectOptions = {},
  ): Promise<T | undefined> {
    return elect(this.#locks, name, run, options);
  }

  /**
   * Runs `run` at each of the set times in one process of all that call this. Throws a LockError for options that
   * make no schedule, and needs no waiting for.
   */
  schedule(
    name: string,
    options: ScheduleOptions,
    run: (run: ScheduledRun) => unknown,
  ): ScheduleHandle {
    return schedule(this, name, options, run);
  }

  /** The map of that name, shared by all processes: for settings and other small things. */
  map<T>(name: string): SharedMap<T> {
    return new SharedMap<T>(this, name);
  }

  /** Who is elected: now, and then whenever it changes. Null: nobody. Leaving the loop ends it. */
  leaders(
    name: string,
    options: { readonly signal?: AbortSignal } = {},
  ): AsyncGenerator<Leader | null, void, undefined> {
    return leaders(this, name, options.signal);
  }

  /** @deprecated It is `members.list()`, beside the calls that change members. */
  memberList(options: ListOptions = {}): Promise<MembersResponse> {
    return this.members.list(options);
  }

  status(settings: ServerSettings = {}): Promise<StatusResponse> {
    return this.#caller.callAt(settings.endpoint, calls.status, {}, settings);
  }

  /**
   * How far a cluster of Kontiki has come on its way to a new release. With `finish` it uses from now on what is new
   * there, and no member can go back; rejects while one is behind.
   */
  upgrade(options: { readonly finish?: boolean } & CallSettings = {}): Promise<UpgradeResponse> {
    return this.#caller.call(calls.upgrade, { finish: options.finish ?? false }, options);
  }

  /** True if the server says that it serves; rejects if it cannot be asked. */
  async health(settings: ServerSettings = {}): Promise<boolean> {
    const request = { service: '' };
    const answer = await this.#caller.callAt(settings.endpoint, calls.health, request, settings);
    return answer.status === ServingStatus.SERVING;
  }

  /** A hash of the keys at `revision`, 0 meaning now: equal on all members, or data has diverged. */
  hashKV(revision = 0, settings: ServerSettings = {}): Promise<HashKVResponse> {
    return this.#caller.callAt(settings.endpoint, calls.hashKv, { revision }, settings);
  }

  /**
   * A backup of one member, in parts: their `blob`s, one after the other, are the file. The server sends no faster
   * than the loop takes them. Throws a ClientError when the snapshot breaks off.
   */
  async *snapshot(
    options: SnapshotOptions = {},
  ): AsyncGenerator<SnapshotResponse, void, undefined> {
    const { endpoint, deadlineMs, signal } = options;
    const { path } = methods.maintenance.snapshot;
    yield* snapshotParts(this.#caller.streamAt(endpoint, path, deadlineMs), signal);
  }

  /**
   * Calls in flight are given up, and watches end. Whoever holds a lock or a lease is told first, and has a
   * second to release it.
   */
  async close(): Promise<void> {
    const released = this.leases.close();
    if (released !== null) await released;
    for (const watch of [...this.#watches]) void watch.return();
    this.#renewals.close();
    this.#caller.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #write<Q, A>(call: Call<Q, A>, request: Q, { deadlineMs, signal }: CallSettings): Promise<A> {
    const settings = { ...(deadlineMs && { deadlineMs }), ...(signal && { signal }) };
    return this.#sessions.write(call, request, settings);
  }
}

/** Nested transactions count as writes, as they do in etcd. */
function isReadOnly(txn: TxnRequest): boolean {
  return [txn.success, txn.failure].every(ops => ops.every(one => one?.kind === 'range'));
}
