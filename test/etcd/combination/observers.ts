// Two clients that call every server all the time: root reads serializably, and a stranger calls without credentials.

import { expect } from 'vitest';
import { ask, b64, type Json } from '../../support/json-calls.ts';
import type { MemberProcess } from '../../support/process-member.ts';
import { pause, until } from '../../support/process-wait.ts';
import { type SecuredCluster, WAIT_MS } from './cluster.ts';

/** A process is asked often until its first answer to root, for that is when it could show its past. */
const POLL_MS = { starting: 40, serving: 400 };
const RANGE = { key: b64('marker/'), range_end: b64('marker0'), serializable: true };
const STRANGERS_CALLS: readonly [route: string, request: object][] = [
  ['kv/range', RANGE],
  ['kv/txn', { success: [{ request_range: RANGE }] }],
  ['auth/user/list', {}],
  ['lease/leases', {}],
];

export class Observers implements AsyncDisposable {
  /** Set once every member has applied `auth enable`. */
  isAuthOn = false;
  readonly #cluster: SecuredCluster;
  /** Keys that all members have had. */
  readonly #keys: string[] = [];
  readonly #violations = new Set<string>();
  readonly #answered = new Set<MemberProcess>();
  /** Process ids. */
  readonly #serving = new Set<number>();
  readonly #loops: Promise<void>[];
  #isOver = false;

  constructor(cluster: SecuredCluster) {
    this.#cluster = cluster;
    this.#loops = cluster.processes.members.flatMap(server => [
      this.#repeat(server, () => this.#read(server)),
      this.#repeat(server, round => this.#callAsStranger(server, round)),
    ]);
  }

  /** Writes a key, and expects it in every answer once all members have it. */
  async mark(name: string): Promise<void> {
    const { members } = this.#cluster;
    const key = b64(`marker/${name}`);
    await this.#cluster.call(members[0]!, 'kv/put', { key });
    for (const member of members) await this.#cluster.call(member, 'kv/range', { key });
    this.#keys.push(key);
  }

  /** Waits for a new answer from every member, and fails if any answer so far was wrong. */
  async verify(operation: string): Promise<void> {
    this.#answered.clear();
    const haveAnswered = () => this.#cluster.members.every(member => this.#answered.has(member));
    await until(`all members answer after ${operation}`, haveAnswered, WAIT_MS);
    expect([...this.#violations], operation).toEqual([]);
  }

  async #repeat(server: MemberProcess, call: (round: number) => Promise<void>): Promise<void> {
    for (let round = 0; !this.#isOver; round++) {
      if (server.isRunning) await call(round);
      const isServing = server.isRunning && this.#serving.has(server.pid);
      await pause(isServing ? POLL_MS.serving : POLL_MS.starting);
    }
  }

  async #read(server: MemberProcess): Promise<void> {
    const expected = [...this.#keys];
    const { pid } = server;
    const answer = await this.#cluster.askAsRoot(server, 'kv/range', RANGE);
    if ('code' in answer) return;
    this.#answered.add(server);
    const found = (answer.kvs ?? []).map(({ key }: Json) => key);
    for (const key of expected.filter(key => !found.includes(key)))
      this.#violations.add(`${server.name} missed ${atob(key)}`);
    if (found.length >= expected.length) this.#serving.add(pid);
  }

  async #callAsStranger({ name, endpoint }: MemberProcess, round: number): Promise<void> {
    if (!this.isAuthOn) return;
    const [route, request] = STRANGERS_CALLS[round % STRANGERS_CALLS.length]!;
    const answer = await ask({ way: 'gRPC', endpoint }, route, request);
    if (!('code' in answer)) this.#violations.add(`${name} answered ${route} without credentials`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isOver = true;
    await Promise.all(this.#loops);
  }
}
