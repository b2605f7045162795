// Renews all leases of a client over one keep-alive stream, to any server that answers. The stream is closed once no
// renewal is pending, because it would keep the process alive and its auth token would expire.

import type { Clock, Timer } from '../../../core/base/clock.ts';
import { Code } from '../../api/errors.ts';
import {
  decodeLeaseKeepAliveResponse,
  encodeLeaseKeepAliveRequest,
} from '../../api/lease-codec.ts';
import { ProtoError } from '../../api/proto-error.ts';
import { toBytes } from '../../api/proto-writer.ts';
import { ClientError } from '../client-error.ts';
import { isTokenRefusal } from '../rpc/auth-token.ts';
import type { OpenStream, StreamConnector } from '../rpc/caller.ts';
import { CLOSED } from '../rpc/failure.ts';

interface Renewal {
  readonly id: bigint;
  readonly timer: Timer;
  resolve(seconds: number): void;
  reject(error: ClientError): void;
}

export class Renewals {
  readonly #connector: StreamConnector;
  readonly #clock: Clock;
  #open: OpenStream | null = null;
  #isClosed = false;
  /** The unanswered renewals, oldest first. */
  #waiting: Renewal[] = [];

  constructor(connector: StreamConnector, clock: Clock) {
    this.#connector = connector;
    this.#clock = clock;
  }

  /**
   * Resolves to the lease's new TTL in seconds, or to 0 if it has expired. After a timeout, the next attempt goes to
   * another server.
   */
  async renew(id: bigint, timeoutMs: number): Promise<number> {
    while (this.#connector.needsAuthentication()) await this.#connector.signIn();
    if (this.#isClosed) return Promise.reject(closedError());
    return new Promise((resolve, reject) => {
      const open = this.#connect();
      const late = () => this.#lost(open, Code.DEADLINE_EXCEEDED, 'no answer in time');
      this.#waiting.push({ id, timer: this.#clock.after(timeoutMs, late), resolve, reject });
      open.stream.send(toBytes(encodeLeaseKeepAliveRequest, { id }));
    });
  }

  close(): void {
    this.#isClosed = true;
    if (this.#open !== null) this.#lost(this.#open, Code.UNAVAILABLE, CLOSED);
  }

  #connect(): OpenStream {
    if (this.#open !== null) return this.#open;
    const open = this.#connector.open();
    this.#open = open;
    open.stream.onMessage = message => this.#received(open, message);
    open.stream.onEnd = error => {
      const { code, message } = error ?? { code: Code.UNAVAILABLE, message: 'stream ended' };
      // A retry can succeed after authenticating again, and after etcd's leader errors, which have the code UNKNOWN.
      const passes = isTokenRefusal(message) ? open.dropToken() : code === Code.UNKNOWN;
      this.#lost(open, passes ? Code.UNAVAILABLE : code, message);
    };
    return open;
  }

  #received(open: OpenStream, message: Uint8Array): void {
    if (this.#open !== open) return;
    try {
      const { id, ttl } = decodeLeaseKeepAliveResponse(message);
      const at = this.#waiting.findIndex(renewal => renewal.id === id);
      if (at < 0) return;
      const [renewal] = this.#waiting.splice(at, 1);
      renewal!.timer.cancel();
      renewal!.resolve(ttl);
      if (this.#waiting.length === 0) this.#end(open);
    } catch (error) {
      if (!(error instanceof ProtoError)) throw error;
      this.#lost(open, Code.INTERNAL, `cannot decode the response: ${error.message}`);
    }
  }

  #end(open: OpenStream): void {
    this.#open = null;
    open.stream.halfClose();
  }

  #lost(open: OpenStream, code: number, text: string): void {
    if (this.#open !== open) return;
    this.#open = null;
    open.failOver();
    open.stream.cancel();
    const error = new ClientError({ code, text, outcome: 'unknown', endpoint: open.endpoint });
    for (const renewal of this.#waiting.splice(0)) {
      renewal.timer.cancel();
      renewal.reject(error);
    }
  }
}

function closedError(): ClientError {
  const failure = { code: Code.UNAVAILABLE, outcome: 'not-applied', endpoint: '' } as const;
  return new ClientError({ ...failure, text: CLOSED });
}
