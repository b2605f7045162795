// A complete solution of part 3. This service runs on a student's Raft if the student names no other.

import type { ApplyMsg, ClientHost, Reply, Request, ServerHost } from '../service-skeleton.ts';

const TIMEOUT_MS = 500;
const PAUSE_MS = 50;

interface Waiter {
  readonly index: number;
  readonly request: Request;
  answer(reply: Reply): void;
}

export class KvServer {
  readonly #host: ServerHost;
  readonly #waiters = new Set<Waiter>();
  #values = new Map<string, string>();
  /** The highest request id of each client that has been executed. */
  #executed = new Map<number, number>();
  #snapshotIndex = 0;

  constructor(host: ServerHost) {
    this.#host = host;
  }

  async handle(request: Request): Promise<Reply> {
    const { index, isLeader } = this.#host.start(JSON.stringify(request));
    if (!isLeader) return { ok: false };
    return new Promise(resolve => {
      const answer = (reply: Reply): void => {
        this.#waiters.delete(waiter);
        resolve(reply);
      };
      const waiter = { index, request, answer };
      this.#waiters.add(waiter);
      setTimeout(() => answer({ ok: false }), TIMEOUT_MS);
    });
  }

  apply(message: ApplyMsg): void {
    if (message.kind === 'snapshot') return this.#restore(message.index, message.data);
    const request = JSON.parse(message.command) as Request;
    this.#execute(request);
    for (const { index, request: own, answer } of this.#waiters) {
      if (index !== message.index) continue;
      const isOwn = own.clientId === request.clientId && own.requestId === request.requestId;
      answer(isOwn ? { ok: true, value: this.#read(request) } : { ok: false });
    }
    if (message.index - this.#snapshotIndex >= this.#host.snapshotEvery) this.#save(message.index);
  }

  #read({ kind, key }: Request): string {
    return kind === 'get' ? (this.#values.get(key) ?? '') : '';
  }

  #execute({ clientId, requestId, kind, key, value }: Request): void {
    if (requestId <= (this.#executed.get(clientId) ?? 0)) return;
    this.#executed.set(clientId, requestId);
    if (kind === 'put') this.#values.set(key, value);
    if (kind === 'append') this.#values.set(key, (this.#values.get(key) ?? '') + value);
  }

  #save(index: number): void {
    this.#snapshotIndex = index;
    const state = { values: [...this.#values], executed: [...this.#executed] };
    this.#host.snapshot(index, JSON.stringify(state));
  }

  #restore(index: number, data: string): void {
    const { values, executed } = JSON.parse(data);
    this.#values = new Map(values);
    this.#executed = new Map(executed);
    this.#snapshotIndex = index;
  }
}

export class KvClient {
  readonly #host: ClientHost;
  #requestId = 0;
  #leader = 0;

  constructor(host: ClientHost) {
    this.#host = host;
  }

  get(key: string): Promise<string> {
    return this.#send('get', key, '');
  }

  async put(key: string, value: string): Promise<void> {
    await this.#send('put', key, value);
  }

  async append(key: string, value: string): Promise<void> {
    await this.#send('append', key, value);
  }

  async #send(kind: Request['kind'], key: string, value: string): Promise<string> {
    const { id, servers } = this.#host;
    this.#requestId += 1;
    const request = { clientId: id, requestId: this.#requestId, kind, key, value };
    for (;;) {
      const reply = await this.#host.call(this.#leader, request);
      if (reply?.ok) return reply.value!;
      this.#leader = (this.#leader + 1) % servers.length;
      if (this.#leader === 0) await new Promise(resolve => setTimeout(resolve, PAUSE_MS));
    }
  }
}
