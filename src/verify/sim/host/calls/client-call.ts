// The client's side of a simulated gRPC call. Its methods behave like those of a ClientStream.

import { CallError, Status } from '../../../../etcd/grpc/status.ts';
import type { SimEvent } from '../../time/event-queue.ts';
import type { SimConnection } from './connection.ts';
import { type CallHead, SimServerCall } from './server-call.ts';

export class SimClientCall {
  onMessage: ((message: Uint8Array) => void) | null = null;
  onEnd: ((error: CallError | null) => void) | null = null;
  readonly #connection: SimConnection;
  /** Null if the connection was refused. */
  readonly #remote: SimServerCall | null = null;
  readonly #deadline: SimEvent | null = null;
  /** Unread messages, and after them the status. */
  readonly #inbox: (Uint8Array | CallError | null)[] = [];
  #isPaused = false;
  #hasEnded = false;

  constructor(connection: SimConnection, head: CallHead) {
    const { client, server } = connection;
    this.#connection = connection;
    const abortAfter = (ms: number, error: () => CallError): SimEvent =>
      client.world.after(1000 * ms, 'client', client, () => this.abort(error()));
    if (!server.isOpen || server.process.isDead) {
      abortAfter(1, () => new CallError(Status.UNAVAILABLE, 'connection refused', false));
      return;
    }
    this.#remote = new SimServerCall(connection, head, item => {
      this.#inbox.push(item);
      this.#read();
    });
    this.#toRemote(remote => remote.begin());
    if (head.deadlineMs !== Infinity)
      this.#deadline = abortAfter(
        head.deadlineMs,
        () => new CallError(Status.DEADLINE_EXCEEDED, 'context deadline exceeded', true),
      );
  }

  get unreadBytes(): number {
    return this.#remote?.queuedBytes ?? 0;
  }

  get hasEnded(): boolean {
    return this.#hasEnded;
  }

  /** Whether the client keeps the server from sending, by not reading this call or others on its connection. */
  get isHeldUp(): boolean {
    return this.#isPaused || this.#connection.isHeldUp;
  }

  send(message: Uint8Array): void {
    const copy = new Uint8Array(message);
    this.#toRemote(remote => remote.receive(copy));
  }

  halfClose(): void {
    this.#toRemote(remote => remote.receive(null));
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    this.#read();
  }

  cancel(): void {
    this.abort(new CallError(Status.CANCELLED, 'the call was cancelled', true));
  }

  abort(error: CallError): void {
    this.#toRemote(remote => remote.reset());
    this.#end(error);
  }

  #read(): void {
    while (this.#inbox.length > 0 && !this.#isPaused && !this.#hasEnded) {
      const item = this.#inbox.shift() ?? null;
      if (!(item instanceof Uint8Array)) return this.#end(item);
      this.#remote?.wasRead(item.length);
      this.onMessage?.(item);
    }
  }

  #toRemote(run: (remote: SimServerCall) => void): void {
    const remote = this.#remote;
    if (remote !== null && !this.#hasEnded) this.#connection.toServer(() => run(remote));
  }

  #end(error: CallError | null): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    if (this.#deadline !== null) this.#connection.client.world.cancel(this.#deadline);
    this.#connection.forget(this);
    this.onEnd?.(error);
  }
}
