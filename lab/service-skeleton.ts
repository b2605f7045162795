// Your key/value service and its client. Copy this file, fill in the methods, and run `npm run lab -- my-kv.ts 3A`.
// Part 3 is described in docs/guide/lab-service.md (简体中文: docs/zh/guide/lab-service.md).
//
// The lab reads requests and replies to explain a failure, so keep the names and meanings of their fields.
// You may add fields and methods. The formats of commands and snapshots are your choice.

export interface Request {
  /** Together, the two ids identify one operation. Both are integers from 0 up. */
  clientId: number;
  requestId: number;
  kind: 'get' | 'put' | 'append';
  key: string;
  /** '' in a get. */
  value: string;
}

export interface Reply {
  /** True if the operation has taken effect. With false, it may have taken effect or not. */
  ok: boolean;
  /** The result of a get. */
  value?: string;
}

/** A committed command, or a snapshot that replaces the service's state up to and including `index`. */
export type ApplyMsg =
  | { kind: 'command'; index: number; command: string }
  | { kind: 'snapshot'; index: number; data: string };

/** The Raft of one server. */
export interface ServerHost {
  /** This server's id. Ids start at 0. */
  readonly me: number;
  /** The number of applied entries after which the next snapshot is due. Infinity in 3A. */
  readonly snapshotEvery: number;
  /**
   * Asks Raft to append a command, and returns without waiting. If `isLeader` is true, the command is now at `index`
   * of this server's log. Another leader may still replace it.
   */
  start(command: string): { index: number; term: number; isLeader: boolean };
  /** Returns Raft's term and role. A leader that is cut off from the others still says that it leads. */
  status(): { term: number; isLeader: boolean };
  /** 3B: gives Raft the service's state up to and including `index`, so that Raft can discard those entries. */
  snapshot(index: number, data: string): void;
}

export class KvServer {
  readonly host: ServerHost;

  /** Called at the first start and after each crash. apply() then gets the last snapshot and the later entries again. */
  constructor(host: ServerHost) {
    this.host = host;
  }

  /** 3A: passes a client's request to host.start(), and answers once apply() has executed it. Calls may overlap. */
  async handle(_request: Request): Promise<Reply> {
    throw new Error('handle() is not implemented');
  }

  /**
   * Called on every server, in the order of the log, and never during host.start().
   * 3A: executes a command unless it is a duplicate, and wakes the handle() that waits for it.
   * 3B: calls host.snapshot() when a snapshot is due, and restores the state from a snapshot. A snapshot that covers
   * the index of a waiting request does not show that the request was executed.
   */
  apply(_message: ApplyMsg): void {
    throw new Error('apply() is not implemented');
  }
}

/** The network of one client. */
export interface ClientHost {
  /** No other client has this id. */
  readonly id: number;
  /** The ids of all servers: 0, 1, 2 and so on. */
  readonly servers: readonly number[];
  /**
   * Calls handle() on a server. Resolves to its reply, or to null if the request or the reply was lost or the server
   * has crashed. Stays pending for as long as handle() does. Never rejects.
   */
  call(server: number, request: Request): Promise<Reply | null>;
}

/** The lab begins a client's next operation only after the last one has returned. An operation never gives up. */
export class KvClient {
  readonly host: ClientHost;

  constructor(host: ClientHost) {
    this.host = host;
  }

  /** 3A: returns the key's value, or '' if the key was never written. */
  async get(_key: string): Promise<string> {
    throw new Error('get() is not implemented');
  }

  /** 3A: replaces the key's value. */
  async put(_key: string, _value: string): Promise<void> {
    throw new Error('put() is not implemented');
  }

  /** 3A: adds `value` to the end of the key's value. */
  async append(_key: string, _value: string): Promise<void> {
    throw new Error('append() is not implemented');
  }
}
