// Real processes of one service that calls `joinCluster()` with a store. Each runs `replica.mjs`.

import { type ChildProcess, fork } from 'node:child_process';
import { join } from 'node:path';
import { COMPILE_CACHE } from '../../support/compile-cache.ts';
import { removeDirectory, temporaryDirectory } from '../../support/process-ports.ts';
import { until } from '../../support/process-wait.ts';
import { RunningProgram } from '../../support/running-program.ts';

const BUILT_LIBRARY = join(import.meta.dirname, '../../../dist/node/index.js');
const WAIT_MS = 90_000;

export interface ReplicaEvent {
  readonly replica: string;
  readonly at: number;
  readonly what: string;
  readonly key?: string;
  readonly text?: string;
  readonly tookMs?: number;
  readonly id?: number;
  readonly value?: unknown;
}

export class ServiceReplica {
  readonly startedAt = Date.now();
  readonly #program: RunningProgram;
  readonly #service: Replicas;
  readonly name: string;
  #lastId = 0;

  constructor(service: Replicas, name: string, child: ChildProcess) {
    this.#service = service;
    this.name = name;
    this.#program = new RunningProgram(child);
  }

  /** Calls a function of `calls` in `replica.mjs`. */
  async call<T = unknown>(name: string, ...args: unknown[]): Promise<T> {
    const id = ++this.#lastId;
    this.#program.child.send({ id, name, args });
    const answer = await until(
      `${this.name} answers ${name}`,
      () => this.all('answer').find(event => event.id === id),
      WAIT_MS,
    );
    if (answer.text !== undefined) throw new Error(answer.text);
    return answer.value as T;
  }

  all(what: string): ReplicaEvent[] {
    return this.#service.all(what).filter(event => event.replica === this.name);
  }

  /** Resolves to the time from `since` until the first such event after it. */
  async msUntil(what: string, since = this.startedAt): Promise<number> {
    const find = (): ReplicaEvent | undefined => this.all(what).find(({ at }) => at > since);
    return (await until(`${this.name} reports "${what}"`, find, WAIT_MS)).at - since;
  }

  /** When `joinCluster()` returned. The start of Node and of the imports comes before that. */
  get joinedAt(): number {
    return this.all('started')[0]!.at;
  }

  problems(): Promise<string[]> {
    return this.call('problems');
  }

  signal(signal: NodeJS.Signals): void {
    this.#program.child.kill(signal);
  }

  end(signal?: NodeJS.Signals): Promise<void> {
    return this.#program.kill(signal);
  }
}

export class Replicas {
  readonly folder = temporaryDirectory();
  readonly events: ReplicaEvent[] = [];
  readonly #started: ServiceReplica[] = [];
  readonly #store: string;
  readonly #cwd: string;

  /** @param cwd the directory in which the package `pg` is installed, if the store needs it. */
  constructor(store: string, cwd?: string) {
    this.#store = store;
    this.#cwd = cwd ?? this.folder;
  }

  /** Without `peers` in its options, the replica sees no other one. */
  async start(options: object = {}, library = BUILT_LIBRARY): Promise<ServiceReplica> {
    const name = `replica-${this.#started.length + 1}`;
    const all = { store: this.#store, peers: join(this.folder, name), ...options };
    const child = fork(
      new URL('replica.mjs', import.meta.url),
      [JSON.stringify({ library, options: all })],
      { cwd: this.#cwd, execArgv: [], env: { ...COMPILE_CACHE, NODE_ENV: 'production' } },
    );
    child.on('message', (event: ReplicaEvent) => {
      this.events.push({ ...event, replica: name, at: Date.now() });
    });
    const replica = new ServiceReplica(this, name, child);
    this.#started.push(replica);
    await replica.msUntil('started');
    return replica;
  }

  all(what: string): ReplicaEvent[] {
    return this.events.filter(event => event.what === what);
  }

  /** The acknowledged writes that the state of `reader` lacks. */
  async lostWrites(reader: ServiceReplica): Promise<string[]> {
    const acknowledged = [...this.events];
    const { keys, schedules } = await reader.call<{ keys: string[]; schedules: string[] }>('state');
    const isLost = ({ what, key }: ReplicaEvent): boolean =>
      (what === 'set' && !keys.includes(key!)) ||
      (what === 'stored' && !schedules.includes(key!)) ||
      (what === 'cancelled' && schedules.includes(`cancelled/${key}`));
    return acknowledged.filter(isLost).map(({ what, key }) => `${what} ${key}`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#started.map(replica => replica.end()));
    removeDirectory(this.folder);
  }
}
