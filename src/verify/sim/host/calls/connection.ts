// A client's gRPC connection in virtual time: ordered delivery with latency in both directions, without HTTP/2.

import type { CallerConnection, Handlers } from '../../../../etcd/grpc/calls.ts';
import { Metadata } from '../../../../etcd/grpc/metadata.ts';
import { CallError, Status } from '../../../../etcd/grpc/status.ts';
import type { Member } from '../../../../etcd/server/member/member.ts';
import { Prng } from '../../time/prng.ts';
import { Process } from '../../time/process.ts';
import { SimClientCall } from './client-call.ts';

/** One incarnation of a server, as its clients reach it. */
export interface Endpoint {
  readonly name: string;
  readonly deployment: string;
  readonly process: Process;
  readonly handlers: Handlers;
  readonly member: Member;
  /** False: new calls are refused, and those in progress continue until the process ends. */
  isOpen: boolean;
}

export interface SimCallOptions {
  readonly deadlineMs?: number;
  readonly metadata?: Readonly<Record<string, string>>;
}

type Server = Pick<Endpoint, 'process' | 'handlers' | 'isOpen'>;

const LATENCY_US = 1000;
/** A client notices the end of its server's process within this time. */
const RESET_US = 500_000;
const UNSENT_BYTES_MAX = 1024 * 1024;

export class SimConnection implements CallerConnection {
  readonly commonName = '';
  readonly server: Server;
  /** The client's process, in which all its callbacks run. */
  readonly client: Process;
  readonly peer: string;
  /** The flow-control window of each call, and the limit of the unread bytes of all. */
  readonly windowBytes: number;
  /** The sum of the charges by handlers, which must return to 0. */
  heldBytes = 0;
  readonly #random: Prng;
  readonly #calls = new Set<SimClientCall>();
  readonly #lastArrival = new Map<Process, number>();
  #lastHeaders: SimCallOptions['metadata'];
  #metadata = Metadata.empty;
  #unsentBytes = 0;
  #isPolling = false;

  constructor(server: Server) {
    const { world, node } = server.process;
    this.server = server;
    this.client = new Process(world, 0, 0);
    this.client.requests = 1;
    this.#random = new Prng(world.now, node);
    this.peer = `client:${this.#random.between(1024, 65_535)}`;
    this.windowBytes = this.#random.pick([64, 512, 65_536]);
  }

  get isHeldUp(): boolean {
    if (this.#unsentBytes > UNSENT_BYTES_MAX) return true;
    let bytes = 0;
    for (const call of this.#calls) bytes += call.unreadBytes;
    return bytes > this.windowBytes;
  }

  holdUnsent(bytes: number): void {
    this.#unsentBytes += bytes;
    this.heldBytes += bytes;
  }

  readonly holdPending = (bytes: number): void => {
    this.heldBytes += bytes;
  };
  readonly holdShared = this.holdPending;
  readonly holdWaiting = this.holdPending;

  /** Starts a call of any kind. A handler that takes one request runs after halfClose(). */
  stream(path: string, { deadlineMs = Infinity, metadata }: SimCallOptions = {}): SimClientCall {
    // As on a real connection, consecutive calls with equal headers share their metadata.
    if (metadata !== this.#lastHeaders)
      this.#metadata = new Metadata(
        Object.entries(metadata ?? {}).map(([name, value]) => ({ name, value })),
      );
    this.#lastHeaders = metadata;
    const call = new SimClientCall(this, { path, deadlineMs, metadata: this.#metadata });
    this.#calls.add(call);
    this.#pollServer();
    return call;
  }

  forget(call: SimClientCall): void {
    this.#calls.delete(call);
  }

  toServer(run: () => void): void {
    this.#deliver(this.server.process, run);
  }

  toClient(run: () => void): void {
    if (!this.server.process.isDead) this.#deliver(this.client, run);
  }

  #deliver(to: Process, run: () => void): void {
    const { world } = to;
    const at = Math.max(
      this.#lastArrival.get(to) ?? 0,
      world.now + Math.ceil(this.#random.heavyTail(LATENCY_US)),
    );
    this.#lastArrival.set(to, at);
    world.after(at - world.now, 'client', to, run);
  }

  #pollServer(): void {
    if (this.#isPolling || this.#calls.size === 0) return;
    this.#isPolling = true;
    this.client.world.after(RESET_US, 'client', null, () => {
      this.#isPolling = false;
      if (!this.server.process.isDead) return this.#pollServer();
      this.client.touch();
      for (const call of [...this.#calls])
        call.abort(new CallError(Status.UNAVAILABLE, 'connection lost', true));
    });
  }
}
