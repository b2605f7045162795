// The key-value calls, shared by the client (all keys) and its namespaces (the keys under a prefix).

import { systemClock } from '../../core/base/system-clock.ts';
import { SharedMap } from '../../shared/coordination/maps/shared-map.ts';
import type { ScheduleControl } from '../../shared/coordination/schedules/control.ts';
import { optionsOf, type ScheduleHandle } from '../../shared/coordination/schedules/definition.ts';
import type { StoredScheduleCalls } from '../../shared/coordination/schedules/stored/options.ts';
import type { KeyValue } from '../api/common.ts';
import type {
  DeleteRangeResponse,
  PutResponse,
  RangeResponse,
  TxnRequest,
  TxnResponse,
} from '../api/kv.ts';
import type { AppendResponse } from '../api/store.ts';
import { emptyTxnRequest } from '../api/txn-codec.ts';
import { isAnswerTooLarge, isUnknownCall } from './client-error.ts';
import { type ElectOptions, elect, type Leader, leaders } from './coordination/election.ts';
import type { Lease } from './coordination/lease.ts';
import type { LeaseOptions } from './coordination/leases.ts';
import { type Lock, type LockOptions, Locks } from './coordination/lock.ts';
import { scheduleControl } from './coordination/schedule-control.ts';
import type { HandlerHost } from './coordination/schedule-handler.ts';
import {
  type IntervalOptions,
  type ScheduledRun,
  type ScheduleOptions,
  schedule,
} from './coordination/schedules.ts';
import { PrefixMapStore } from './coordination/shared-map.ts';
import { storedScheduleCalls } from './coordination/stored-schedules.ts';
import { jsonOf, jsonText } from './json.ts';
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
  textOf,
} from './operations.ts';
import type { ClientParts } from './parts.ts';
import type { CallSettings, RepeatSettings } from './rpc/caller.ts';
import { callsWithPrefix, joined, type KeyCalls, prefixed } from './rpc/prefix.ts';
import { type Change, update } from './update.ts';
import { Watch, type WatchOptions } from './watch/watch.ts';

/** The page size of getAll(), which bounds the size of each response. */
const PAGE_KEYS = 1_000;

const NO_APPEND =
  'the server does not support append: it is etcd, or an older Kontiki release. Use a transaction with when.modRevision() instead';

/** The key-value calls. Every method rejects with a ClientError, or with a TypeError for invalid arguments. */
export class Namespace {
  readonly #parts: ClientParts;
  readonly #prefix: Uint8Array;
  readonly #calls: KeyCalls;
  readonly #locks: Locks;
  #storedSchedules: StoredScheduleCalls<ScheduledRun> | null = null;

  protected constructor(parts: ClientParts, prefix: Uint8Array) {
    const { caller, leases } = parts;
    this.#parts = parts;
    this.#prefix = prefix;
    this.#calls = callsWithPrefix(prefix);
    const watch = (key: Bytes, options: WatchOptions) => this.watch(key, options);
    this.#locks = new Locks({
      clock: systemClock,
      caller,
      leases,
      watch,
      txn: this.#calls.repeatableTxn,
    });
  }

  /**
   * Returns a view of the keys under a prefix, which is added to requests and removed from responses. A namespace uses
   * the connections of its client, and ends with it.
   */
  namespace(prefix: Bytes): Namespace {
    return new Namespace(this.#parts, joined(this.#prefix, bytesOf(prefix, 'a prefix')));
  }

  async put(
    key: Bytes,
    value: Bytes,
    options: PutOptions & RepeatSettings = {},
  ): Promise<PutResponse> {
    const { deadlineMs: _, signal: __, repeat: ___, ...fields } = options;
    return this.#parts.write(this.#calls.put, putRequest(key, value, fields), options);
  }

  /** The key's newest state, or that at `revision`; null if it does not exist there. */
  async get(key: Bytes, options: RangeOptions & CallSettings = {}): Promise<KeyValue | null> {
    const response = await this.range(key, options);
    return response.kvs[0] ?? null;
  }

  /** The value as text; null if the key does not exist. */
  async getText(key: Bytes, options: RangeOptions & CallSettings = {}): Promise<string | null> {
    const kv = await this.get(key, options);
    return kv === null ? null : textOf(kv.value);
  }

  /** The value as JSON; undefined if the key does not exist. Rejects with a SyntaxError that names the key. */
  async getJson<T = unknown>(
    key: Bytes,
    options: RangeOptions & CallSettings = {},
  ): Promise<T | undefined> {
    const kv = await this.get(key, options);
    return kv === null ? undefined : jsonOf<T>(kv);
  }

  /** Stores the value as serialized by JSON.stringify(). */
  async putJson(
    key: Bytes,
    value: unknown,
    options: PutOptions & RepeatSettings = {},
  ): Promise<PutResponse> {
    return this.put(key, jsonText(value), options);
  }

  /**
   * Atomic read-modify-write of a string value. If another write intervenes, `change` is called again. Null means that
   * the key does not exist, as both argument and result. The key keeps its lease. Resolves to the stored value.
   */
  update<T extends string | null>(
    key: Bytes,
    change: (value: string | null) => T | Promise<T>,
    settings: CallSettings = {},
  ): Promise<T> {
    return this.#update(key, settings, async kv => {
      const result = await change(kv === null ? null : textOf(kv.value));
      return { result, value: result };
    });
  }

  /** update() for JSON. Undefined means that the key does not exist, as both argument and result. */
  updateJson<T>(
    key: Bytes,
    change: (value: T | undefined) => T | Promise<T>,
    settings: CallSettings = {},
  ): Promise<T> {
    return this.#update(key, settings, async kv => {
      const result = await change(kv === null ? undefined : jsonOf<T>(kv));
      return { result, value: result === undefined ? null : jsonText(result) };
    });
  }

  /** One key or a range of keys, with their count and the revision of the store. */
  async range(keys: Keys, options: RangeOptions & CallSettings = {}): Promise<RangeResponse> {
    const { deadlineMs: _, signal: __, ...fields } = options;
    return this.#parts.caller.call(this.#calls.range, rangeRequest(keys, fields), options);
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
      // The smallest key after the last one.
      key = new Uint8Array(last.key.length + 1);
      key.set(last.key);
    }
  }

  async delete(
    keys: Keys,
    options: DeleteOptions & RepeatSettings = {},
  ): Promise<DeleteRangeResponse> {
    const { deadlineMs: _, signal: __, repeat: ___, ...fields } = options;
    return this.#parts.write(this.#calls.delete, deleteRequest(keys, fields), options);
  }

  /**
   * Atomically appends to the key's value, creating the key if it does not exist. Needs a Kontiki server. Resolves to
   * the length of the whole value, in bytes.
   */
  append(key: Bytes, value: Bytes, settings: CallSettings = {}): Promise<AppendResponse> {
    const request = { key: bytesOf(key, 'the key'), value: bytesOf(value, 'the value') };
    return this.#parts.write(this.#calls.append, request, settings).catch(error => {
      throw isUnknownCall(error) ? error.withText(NO_APPEND) : error;
    });
  }

  /** Runs a transaction. Build its conditions with `when`, and its operations with `op`. */
  async txn(request: Partial<TxnRequest>, settings: RepeatSettings = {}): Promise<TxnResponse> {
    const whole = filled(emptyTxnRequest(), request);
    if (isReadOnly(whole))
      return this.#parts.caller.call(this.#calls.repeatableTxn, whole, settings);
    return this.#parts.write(this.#calls.txn, whole, settings);
  }

  /**
   * Watches a key, or a range of keys such as prefixRange('config/'):
   *
   *     for await (const { events } of client.watch(prefixRange('config/'))) ...
   *
   * The watch resumes on another server if its connection is lost. Leaving the loop ends it.
   */
  watch(keys: Keys, options: WatchOptions = {}): Watch {
    const range = prefixed(this.#prefix, rangeOf(keys));
    return new Watch(this.#parts.watches, range, options, this.#prefix.length);
  }

  /** A lease that is kept alive until it is released: `await using lease = await client.lease()`. */
  lease(options: LeaseOptions = {}): Promise<Lease> {
    return this.#parts.leases.lease(options);
  }

  /**
   * Acquires a distributed lock. Resolves once this caller is the only holder in the cluster. The lock is renewed until
   * it is released: `await using lock = await client.lock('invoices')`. Rejects with a LockError.
   */
  lock(name: string, options: LockOptions = {}): Promise<Lock> {
    return this.#locks.lock(name, options);
  }

  /**
   * Leader election: runs `run` in one process at a time, among all candidates for this name. If this process loses
   * leadership, the signal is aborted, and the process campaigns again once `run` has ended. Resolves to what `run`
   * returns while elected, or to undefined if `options.signal` or close() ends the election.
   */
  elect<T>(
    name: string,
    run: (leadership: Lock) => T | Promise<T>,
    options: ElectOptions = {},
  ): Promise<T | undefined> {
    return elect(this.#locks, name, run, options);
  }

  /**
   * Registers a distributed cron job: at each due time, `run` runs in one of the processes that called this. Returns
   * synchronously; throws a LockError for invalid options.
   *
   * @param options A string is short for `{ cron }`.
   */
  schedule(
    name: string,
    options: string | ScheduleOptions | IntervalOptions,
    run: (run: ScheduledRun) => unknown,
  ): ScheduleHandle {
    return schedule(this.#scheduleHost(), this.#parts.runners, name, optionsOf(options), run);
  }

  /** Stores schedules, registers their handlers, and manages the schedules of all processes. */
  get schedules(): ScheduleControl & StoredScheduleCalls<ScheduledRun> {
    this.#storedSchedules ??= storedScheduleCalls(this.#scheduleHost(), this.#parts.runners);
    return { ...scheduleControl(this), ...this.#storedSchedules };
  }

  #scheduleHost(): HandlerHost {
    return {
      get: this.get.bind(this),
      getAll: this.getAll.bind(this),
      range: this.range.bind(this),
      txn: this.txn.bind(this),
      watch: this.watch.bind(this),
      elect: (key, run, options) => elect(this.#locks, key, run, options, 'campaignForKey'),
    };
  }

  /** Returns the map with this name, shared by all processes. Meant for settings and other small values. */
  map<T>(name: string): SharedMap<T> {
    return new SharedMap<T>(new PrefixMapStore(this, name), name);
  }

  /** Observes an election: yields the current leader, then each change; null while there is none. */
  leaders(
    name: string,
    options: { readonly signal?: AbortSignal } = {},
  ): AsyncGenerator<Leader | null, void, undefined> {
    return leaders(this, name, options.signal);
  }

  async #update<T>(key: Bytes, settings: CallSettings, change: Change<T>): Promise<T> {
    const { deadlineMs = this.#parts.caller.deadlineMs } = settings;
    return update(this, bytesOf(key, 'the key'), change, { ...settings, deadlineMs });
  }
}

/** Nested transactions count as writes, as they do in etcd. */
function isReadOnly(txn: TxnRequest): boolean {
  return [txn.success, txn.failure].every(ops => ops.every(one => one?.kind === 'range'));
}
