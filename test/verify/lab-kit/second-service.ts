// A second correct service. Unlike lab/reference/service.ts, it puts several requests into one entry, matches a result
// to its request by the ids and not by the index, and answers a retry from the table. The timeout is in the client.

import type {
  ApplyMsg,
  ClientHost,
  Reply,
  Request,
  ServerHost,
} from '../../../lab/service-skeleton.ts';

const BATCH_MS = 2;
const CALL_MS = 700;
const BACKOFF_MS = 30;

interface State {
  data: Record<string, string>;
  sessions: Record<number, { requestId: number; result: string }>;
}

export class KvServer {
  readonly host: ServerHost;
  state: State = { data: {}, sessions: {} };
  /** The latest request of each client that is not answered yet. */
  pending: Record<number, { requestId: number; resolve(reply: Reply): void }> = {};
  batch: Request[] = [];
  sinceSnapshot = 0;

  constructor(host: ServerHost) {
    this.host = host;
  }

  async handle(request: Request): Promise<Reply> {
    const { clientId, requestId } = request;
    const session = this.state.sessions[clientId];
    if (session?.requestId === requestId) return { ok: true, value: session.result };
    if (!this.host.status().isLeader) return { ok: false };
    if (this.batch.push(request) === 1) setTimeout(() => this.flush(), BATCH_MS);
    return new Promise(resolve => {
      this.pending[clientId] = { requestId, resolve };
    });
  }

  flush(): void {
    this.host.start(JSON.stringify(this.batch));
    this.batch = [];
  }

  apply(message: ApplyMsg): void {
    if (message.kind === 'snapshot') {
      this.state = JSON.parse(message.data);
      return;
    }
    for (const request of JSON.parse(message.command) as Request[]) this.execute(request);
    this.sinceSnapshot += 1;
    if (this.sinceSnapshot < this.host.snapshotEvery) return;
    this.sinceSnapshot = 0;
    this.host.snapshot(message.index, JSON.stringify(this.state));
  }

  execute({ clientId, requestId, kind, key, value }: Request): void {
    const { data, sessions } = this.state;
    const last = sessions[clientId];
    if (last === undefined || requestId > last.requestId) {
      const old = data[`$${key}`] ?? '';
      if (kind !== 'get') data[`$${key}`] = kind === 'put' ? value : old + value;
      sessions[clientId] = { requestId, result: kind === 'get' ? old : '' };
    }
    const waiting = this.pending[clientId];
    if (waiting?.requestId !== requestId) return;
    waiting.resolve({ ok: true, value: sessions[clientId]!.result });
    delete this.pending[clientId];
  }
}

function sleep(ms: number): Promise<null> {
  return new Promise(resolve => setTimeout(() => resolve(null), ms));
}

export class KvClient {
  readonly host: ClientHost;
  readonly order: number[];
  next = 0;

  constructor(host: ClientHost) {
    this.host = host;
    this.order = [...host.servers];
  }

  get(key: string): Promise<string> {
    return this.submit({ kind: 'get', key, value: '' });
  }

  async put(key: string, value: string): Promise<void> {
    await this.submit({ kind: 'put', key, value });
  }

  async append(key: string, value: string): Promise<void> {
    await this.submit({ kind: 'append', key, value });
  }

  async submit(operation: Pick<Request, 'kind' | 'key' | 'value'>): Promise<string> {
    const request = { ...operation, clientId: this.host.id, requestId: this.next++ };
    for (;;) {
      const reply = await Promise.race([this.host.call(this.order[0]!, request), sleep(CALL_MS)]);
      if (reply?.ok) return reply.value!;
      this.order.push(this.order.shift()!);
      await sleep(BACKOFF_MS);
    }
  }
}
