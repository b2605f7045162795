// election(): candidates create keys under `election/NAME/`, and the oldest key leads. npm's etcd3 and this client's
// elect() use the same queue.

import { EventEmitter, once } from 'node:events';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { eitherSignal } from '../../../core/base/abort.ts';
import type { Leader } from '../coordination/election.ts';
import { emitIsolated } from './emit.ts';
import { ClientClosedError, NotCampaigningError } from './errors.ts';
import { Lease } from './lease.ts';
import type { Namespace } from './namespace.ts';
import type { Key } from './range.ts';
import { translated } from './translate-error.ts';
import { bufferOf } from './wire.ts';

/** The keys of one election, and a stream of its leaders that ends with the signal or the client. */
interface ElectionQueue {
  readonly keys: Namespace;
  leaders(signal: AbortSignal): AsyncGenerator<Leader | null>;
}

type Encoding = BufferEncoding | 'buffer';
type Value<E> = (E extends 'buffer' ? Buffer : string) | undefined;

/** A leader gives up after this fraction of its TTL, before its lease can expire and another candidate can lead. */
const LEADER_TTL_FRACTION = 0.95;

export class Election {
  static readonly prefix = 'election';
  readonly name: string;
  readonly #seconds: number;
  readonly #queue: ElectionQueue;

  constructor(parent: Namespace, name: string, seconds = 60) {
    const path = `election/${name}`;
    this.name = name;
    this.#seconds = seconds;
    this.#queue = {
      keys: parent.namespace(`${path}/`),
      leaders: signal => leadersOf(parent, path, signal),
    };
  }

  campaign(value: Key): Campaign {
    return new Campaign(this.#queue, value, this.#seconds);
  }

  /** The leader's value; undefined when nobody leads. */
  async leader<E extends Encoding = 'utf8'>(encoding?: E): Promise<Value<E>> {
    const { kvs } = await this.#queue.keys.getAll().limit(1).sort('Create', 'Ascend').exec();
    return decoded(kvs[0]?.value, encoding);
  }

  async observe(): Promise<ElectionObserver> {
    const stop = new AbortController();
    const leaders = this.#queue.leaders(stop.signal);
    const { done, value } = await leaders.next();
    if (done) throw new ClientClosedError('the client is closed');
    return new ElectionObserver(value, leaders, stop);
  }
}

export class ElectionObserver extends EventEmitter<{
  change: [value: string | undefined];
  disconnected: [error: Error];
  error: [error: Error];
}> {
  readonly #stop: AbortController;
  readonly #ended: Promise<void>;
  #leader: Leader | null;

  constructor(first: Leader | null, later: AsyncIterable<Leader | null>, stop: AbortController) {
    super();
    this.#leader = first;
    this.#stop = stop;
    this.#ended = this.#follow(later).catch(error => emitIsolated(() => this.emit('error', error)));
  }

  get hasLeader(): boolean {
    return this.#leader !== null;
  }

  leader<E extends Encoding = 'utf8'>(encoding?: E): Value<E> {
    return decoded(this.#leader?.value, encoding);
  }

  cancel(): Promise<void> {
    this.#stop.abort();
    return this.#ended;
  }

  async #follow(leaders: AsyncIterable<Leader | null>): Promise<void> {
    await nextTurn(); // the program adds its listeners first
    for await (const leader of leaders) {
      const before = this.leader('hex');
      this.#leader = leader;
      if (this.leader('hex') !== before) emitIsolated(() => this.emit('change', this.leader()));
    }
  }
}

export class Campaign extends EventEmitter<{ elected: []; error: [error: Error] }> {
  readonly #keys: Namespace;
  readonly #lease: Lease;
  readonly #stop = new AbortController();
  /** The create revision of the candidate's key. */
  readonly #token: Promise<number>;
  #isElected = false;

  constructor(queue: ElectionQueue, value: Key, seconds: number) {
    super();
    const bytes = bufferOf(value);
    this.#keys = queue.keys;
    this.#lease = new Lease(queue.keys, seconds, {}, LEADER_TTL_FRACTION).on('lost', error =>
      this.#fail(error),
    );
    this.#token = this.#createKey(bytes);
    this.#awaitElection(queue).catch(error => this.#fail(error));
  }

  /** Resolves once this candidate is elected. */
  async wait(): Promise<this> {
    if (this.#stop.signal.aborted) throw notCampaigningError();
    if (!this.#isElected) await once(this, 'elected');
    return this;
  }

  /** Changes the candidate's value without losing its position in the queue. */
  async proclaim(value: Key): Promise<void> {
    if (this.#stop.signal.aborted) throw notCampaigningError();
    const [id, token] = await Promise.all([this.#lease.grant(), this.#token]);
    const { succeeded } = await this.#keys
      .if(id, 'Create', '==', token)
      .then(this.#lease.put(id).value(value))
      .commit();
    if (!succeeded) throw notCampaigningError();
  }

  async getCampaignKey(): Promise<string> {
    return `${this.#keys.prefix}${await this.#lease.grant()}`;
  }

  resign(): Promise<void> {
    this.#stop.abort();
    return this.#lease.revoke();
  }

  /** Creates the candidate's key. The key is named after its lease, so a retry keeps the same position. */
  async #createKey(value: Buffer): Promise<number> {
    const id = await this.#lease.grant();
    const before = await this.#lease.put(id).value(value).getPrevious();
    return Number(before.create_revision ?? before.header.revision);
  }

  async #awaitElection(queue: ElectionQueue): Promise<void> {
    const token = await this.#token;
    for await (const leader of queue.leaders(this.#stop.signal)) {
      if (leader === null || leader.token > token) throw notCampaigningError();
      if (leader.token < token || this.#isElected) continue;
      this.#isElected = true;
      emitIsolated(() => this.emit('elected'));
    }
  }

  #fail(error: Error): void {
    if (this.#stop.signal.aborted || this.#keys.backend.closed.aborted) return;
    this.resign().catch(() => {}); // the lease ends with its time
    emitIsolated(() => this.emit('error', error));
  }
}

async function* leadersOf(
  { backend, prefix }: Namespace,
  path: string,
  stop: AbortSignal,
): AsyncGenerator<Leader | null> {
  const { signal, forget } = eitherSignal(stop, backend.closed);
  try {
    for await (const leader of backend.client.namespace(prefix).leaders(path, { signal })) {
      if (!signal.aborted) yield leader;
    }
  } catch (error) {
    if (!signal.aborted) throw translated(error);
  } finally {
    forget();
  }
}

function decoded<E extends Encoding>(
  value: Uint8Array | undefined,
  encoding: E | undefined,
): Value<E> {
  const bytes = value && bufferOf(value);
  return (encoding === 'buffer' ? bytes : bytes?.toString(encoding as BufferEncoding)) as Value<E>;
}

function notCampaigningError(): NotCampaigningError {
  return new NotCampaigningError('the campaign is over: it has resigned, or its key is gone');
}
