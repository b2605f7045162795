// watch(): exposes the updates of a Watch as events.

import { EventEmitter } from 'node:events';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { ResponseHeader } from '../../api/common.ts';
import type { Namespace } from '../namespace.ts';
import type { Watch, WatchOptions, WatchUpdate } from '../watch/watch.ts';
import { emitIsolated } from './emit.ts';
import { EtcdError } from './errors.ts';
import type { IKeyValue, IWatchResponse } from './messages.ts';
import { type Key, type Rangable, Range } from './range.ts';
import { translated } from './translate-error.ts';
import { oneOf, toEtcd3, wholeNumber } from './wire.ts';

type Change = 'put' | 'delete';

export class WatchBuilder {
  readonly #keys: Namespace;
  #range = new Range('');
  #options: WatchOptions = {};

  constructor(keys: Namespace) {
    this.#keys = keys;
  }

  inRange(keys: Rangable): this {
    this.#range = Range.from(keys);
    return this;
  }

  key(key: Key): this {
    return this.inRange(key);
  }

  prefix(prefix: Key): this {
    return this.inRange({ prefix });
  }

  only(...changes: Change[]): this {
    const others = new Set(
      changes.map(one => oneOf<Change>({ put: 'delete', delete: 'put' }, one)),
    );
    const { without: _, ...rest } = this.#options;
    this.#options = others.size === 1 ? { ...rest, without: [...others][0]! } : rest;
    return this;
  }

  /** @deprecated In etcd3 this is only(), despite its name, and so it is here. */
  ignore(...changes: Change[]): this {
    return this.only(...changes);
  }

  withPreviousKV(): this {
    this.#options = { ...this.#options, prevKv: true };
    return this;
  }

  startRevision(revision: string): this {
    this.#options = { ...this.#options, startRevision: wholeNumber(revision ?? 0, 'a revision') };
    return this;
  }

  /** Returns the watcher immediately, without waiting for a server. */
  watcher(): Watcher {
    return new Watcher(this.#keys, this.#range, this.#options);
  }

  /** Resolves once a server has accepted the watch. */
  create(): Promise<Watcher> {
    const watcher = this.watcher();
    return new Promise((resolve, reject) => {
      const begun = () => resolve(watcher.off('error', reject));
      watcher.once('error', reject).once('connected', begun).once('end', begun);
    });
  }
}

interface WatcherEvents {
  connecting: [];
  connected: [response: IWatchResponse];
  data: [response: IWatchResponse];
  put: [kv: IKeyValue, previous?: IKeyValue];
  delete: [kv: IKeyValue, previous?: IKeyValue];
  disconnected: [error: Error];
  error: [error: Error];
  end: [];
}

let watchers = 0;

export class Watcher extends EventEmitter<WatcherEvents> {
  /** The watch id; null while disconnected. */
  id: string | null = null;
  readonly #number = watchers++;
  readonly #watch: Watch;
  readonly #ended: Promise<void>;
  #header: ResponseHeader | null = null;
  #next: number | undefined;

  constructor(keys: Namespace, { start, end }: Range, options: WatchOptions) {
    super();
    this.#next = options.startRevision;
    this.#watch = keys.watch(
      { key: start, rangeEnd: end },
      {
        ...options,
        progress: true,
        onConnect: header => this.#connected(header),
        onDisconnect: error => this.#disconnected(error),
      },
    );
    queueMicrotask(() => this.emit('connecting'));
    this.#ended = this.#follow().then(
      () => emitIsolated(() => this.emit('end')),
      error => emitIsolated(() => this.emit('error', translated(error, EtcdError))),
    );
  }

  /** As in etcd3: the revision after the last delivered one, from which a new watch would resume. */
  lastRevision(): number | null {
    return this.#next ?? null;
  }

  async cancel(): Promise<void> {
    await this.#watch.return();
    await this.#ended;
  }

  #connected(header: ResponseHeader | null): void {
    const revision = header?.revision ?? 0;
    this.id = String(this.#number);
    this.#header = header;
    this.#next ||= revision + 1;
    this.emit('connected', { ...this.#responseOf({ revision, events: [] }), created: true });
  }

  #disconnected(error: Error): void {
    this.id = null;
    this.emit('disconnected', translated(error));
    this.emit('connecting');
  }

  async #follow(): Promise<void> {
    await this.#watch.ready;
    // A program adds its listeners after create() has resolved, and events may have arrived already.
    await nextTurn();
    for await (const update of this.#watch) {
      const response = this.#responseOf(update);
      this.#next = Math.max(this.#next ?? 0, update.revision + 1);
      for (const { type, kv, prev_kv } of response.events) {
        emitIsolated(() => this.emit(type === 'Put' ? 'put' : 'delete', kv, prev_kv));
      }
      emitIsolated(() => this.emit('data', response));
    }
  }

  #responseOf({ revision, events }: WatchUpdate): IWatchResponse {
    return toEtcd3({
      header: { ...this.#header, revision },
      watchId: this.#number,
      created: false,
      canceled: false,
      compactRevision: 0,
      cancelReason: '',
      fragment: false,
      events: events.map(({ type, kv, prevKv }) => ({ type: type === 'put' ? 0 : 1, kv, prevKv })),
    });
  }
}
