// Makes authenticated calls, with the retries and failover that attempts.ts allows.

import { Code } from '../../api/errors.ts';
import { toBytes } from '../../api/proto-writer.ts';
import { SESSION_METADATA } from '../../api/store.ts';
import type { CallOptions, ClientStream } from '../../grpc/calls.ts';
import { ClientError } from '../client-error.ts';
import { pause } from '../pause.ts';
import { ERROR_GRACE_MS, within } from '../within.ts';
import { Attempts } from './attempts.ts';
import { Authenticator, type AuthMetadata, type ClientAuth, isTokenRefusal } from './auth-token.ts';
import { type Call, calls } from './calls.ts';
import type { Endpoint, EndpointList } from './endpoints.ts';
import { CLOSED, Failure } from './failure.ts';
import { hedge } from './hedged-read.ts';
import { type Outgoing, send } from './send.ts';

/** The settings of one call. Omitted values default to those of the client. */
export interface CallSettings {
  /** For the whole call, retries included. Default: the client's `deadlineMs`. */
  readonly deadlineMs?: number;
  /** Cancels the call when it is aborted. */
  readonly signal?: AbortSignal;
}

/**
 * The retry policy for a write to etcd whose response is lost. On Kontiki's servers it takes effect once either way.
 */
export type Repeat =
  /** It fails with the outcome 'unknown'. */
  | 'safe'
  /** It is sent again, and so may take effect twice, also after a later write. */
  | 'always';

/** Settings of a put, a deletion or a transaction. */
export interface RepeatSettings extends CallSettings {
  /** 'always' sends it again when etcd's answer is lost, so it may take effect twice. Default: the client's `repeat`. */
  readonly repeat?: Repeat;
}

export interface WriteSettings extends RepeatSettings {
  /** The write's session id and sequence number, which make it safe to retry. */
  readonly session?: string;
}

export interface OpenStream {
  readonly stream: ClientStream;
  readonly endpoint: string;
  /** Makes later calls go to another server. */
  failOver(): void;
  /** Discards the stream's token after the server rejected it. Returns false if the client has no credentials. */
  dropToken(): boolean;
}

/** Opens streams to the server that is in use. */
export interface StreamConnector {
  needsAuthentication(): boolean;
  signIn(): Promise<void>;
  open(): OpenStream;
}

export interface CallerDefaults {
  readonly deadlineMs: number;
  readonly metadata: Readonly<Record<string, string>>;
  readonly auth?: ClientAuth | undefined;
}

/** Several tries, because a new JWT is already stale if users or roles changed while it was issued. */
const SIGN_INS_MAX = 5;
const LAST_ATTEMPT_MS_MIN = 5;
const NEED_NO_TOKEN: ReadonlySet<string> = new Set([calls.authenticate.path, calls.health.path]);

export class Caller {
  /** The deadline of calls that set none. */
  readonly deadlineMs: number;
  readonly #endpoints: EndpointList;
  readonly #authenticator: Authenticator;
  #closed = false;

  constructor(endpoints: EndpointList, { deadlineMs, metadata, auth }: CallerDefaults) {
    this.#endpoints = endpoints;
    this.deadlineMs = deadlineMs;
    this.#authenticator = new Authenticator(metadata, auth ? ms => this.#tokenOf(auth, ms) : null);
  }

  /** Makes a call on the current endpoint, and fails over to the others. */
  async call<Q, A>(call: Call<Q, A>, request: Q, settings: WriteSettings = {}): Promise<A> {
    const { signal, session } = settings;
    const outgoing = { call, bytes: toBytes(call.encode, request), signal };
    const attempts = this.#attemptsOf(call.writes, settings);
    const kind = call.isLocal?.(request) ? 'plain' : 'withLeader';
    let endpoint = this.#endpoints.current;
    const ask = (authMetadata: AuthMetadata) => {
      endpoint = this.#endpoints.current;
      const metadata =
        session === undefined
          ? authMetadata[kind]
          : { ...authMetadata[kind], [SESSION_METADATA]: session };
      return this.#ask(outgoing, endpoint, { deadlineMs: attempts.nextMs, metadata });
    };
    for (;;) {
      const answer = await this.#withToken(outgoing, attempts, ask);
      if (!(answer instanceof Failure)) return answer;
      await this.#backOff(attempts, answer, endpoint, signal);
    }
  }

  /** Makes a call on one endpoint, without retries. The server does not need a leader. */
  async callAt<Q, A>(
    address: string | undefined,
    call: Call<Q, A>,
    request: Q,
    settings: CallSettings = {},
  ): Promise<A> {
    let endpoint = this.#at(address);
    const outgoing = { call, bytes: toBytes(call.encode, request), signal: settings.signal };
    const attempts = this.#attemptsOf(call.writes, settings);
    const answer = await this.#withToken(outgoing, attempts, ({ plain }) => {
      endpoint = this.#at(address);
      return this.#send(outgoing, endpoint, { deadlineMs: attempts.leftMs, metadata: plain });
    });
    if (!(answer instanceof Failure)) return answer;
    attempts.failed(answer);
    throw attempts.errorOf(answer, endpoint.address, settings.signal);
  }

  /**
   * Returns a connector for streams without a deadline, each opened to the then-current endpoint. A server that loses
   * its leader ends these streams, so that the client can move to another server.
   */
  streams(path: string): StreamConnector {
    return {
      needsAuthentication: () => this.#authenticator.authMetadata === null,
      signIn: () => this.#authenticator.renew(this.deadlineMs),
      open: () => {
        const authMetadata = this.#authenticator.authMetadata!;
        const metadata = { ...authMetadata.plain, hasleader: 'true' };
        return this.#open(this.#endpoints.current, path, authMetadata, { metadata });
      },
    };
  }

  /** Opens a stream to one server, which does not need a leader. */
  async streamAt(
    address: string | undefined,
    path: string,
    settings: CallSettings,
  ): Promise<OpenStream> {
    const { deadlineMs = Number.POSITIVE_INFINITY, signal } = settings;
    const authMetadata = await this.#authMetadata(Math.min(deadlineMs, this.deadlineMs), signal);
    const endpoint = this.#at(address);
    if (this.#closed) throw closed().toError(false, endpoint.address);
    if (authMetadata instanceof Failure) throw authMetadata.toError(false, endpoint.address);
    return this.#open(endpoint, path, authMetadata, { deadlineMs, metadata: authMetadata.plain });
  }

  /** Fails the calls in flight, and all later calls. */
  close(): void {
    this.#closed = true;
    this.#endpoints.close();
  }

  #at(address: string | undefined): Endpoint {
    return address === undefined ? this.#endpoints.current : this.#endpoints.get(address);
  }

  #open(
    endpoint: Endpoint,
    path: string,
    authMetadata: AuthMetadata,
    options: CallOptions,
  ): OpenStream {
    return {
      stream: endpoint.channel().stream(path, options),
      endpoint: endpoint.address,
      failOver: () => this.#endpoints.failOver(endpoint),
      dropToken: () => this.#authenticator.drop(authMetadata),
    };
  }

  #attemptsOf(writes: boolean, { deadlineMs, session, repeat }: WriteSettings): Attempts {
    return new Attempts({
      writes,
      isInSession: session !== undefined,
      mayApplyTwice: repeat === 'always',
      deadlineMs: deadlineMs ?? this.deadlineMs,
      servers: this.#endpoints.all.length,
    });
  }

  /** Waits out the backoff before the next attempt, or throws the call's error if there is to be no retry. */
  async #backOff(
    attempts: Attempts,
    failure: Failure,
    endpoint: Endpoint,
    signal?: AbortSignal,
  ): Promise<void> {
    if (failure.needsFailover) this.#endpoints.failOver(endpoint);
    if (failure.isTimeout && this.#endpoints.all.length === 1) endpoint.replaceIfSilent();
    const goesOn = attempts.failed(failure) && !this.#closed;
    const { pauseMs } = attempts;
    if (goesOn && pauseMs > 0) await pause(pauseMs, signal);
    if (!goesOn || signal?.aborted) throw attempts.errorOf(failure, endpoint.address, signal);
    // A timer may fire slightly early, and an attempt with no time left would only make the outcome unknown.
    if (attempts.leftMs < LAST_ATTEMPT_MS_MIN)
      throw attempts.errorOf(failure.asTimeout(), endpoint.address);
  }

  /** Makes an attempt with the current token, and repeats it with a new token if the server rejects that one. */
  async #withToken<A>(
    { call, signal }: Outgoing<A>,
    attempts: Attempts,
    ask: (authMetadata: AuthMetadata) => Promise<A | Failure>,
  ): Promise<A | Failure> {
    if (NEED_NO_TOKEN.has(call.path)) return ask(this.#authenticator.anonymous);
    for (let signIns = 0; ; signIns++) {
      const authMetadata =
        this.#authenticator.authMetadata ?? (await this.#authMetadata(attempts.leftMs, signal));
      if (authMetadata instanceof Failure) return authMetadata;
      const answer = await ask(authMetadata);
      const isRefused = answer instanceof Failure && isTokenRefusal(answer.message);
      if (!isRefused || !this.#authenticator.drop(authMetadata) || signIns === SIGN_INS_MAX)
        return answer;
    }
  }

  /** Authenticates if necessary. If that fails, the call counts as never sent. */
  async #authMetadata(
    leftMs: number,
    signal: AbortSignal | undefined,
  ): Promise<AuthMetadata | Failure> {
    try {
      while (this.#authenticator.authMetadata === null) {
        // Other calls share this authentication, so a call with a short deadline must not cut it short.
        await within(
          this.#authenticator.renew(Math.max(leftMs, this.deadlineMs)),
          leftMs + ERROR_GRACE_MS,
          signal,
        );
      }
      return this.#authenticator.authMetadata;
    } catch (error) {
      if (!(error instanceof ClientError)) throw error;
      return new Failure(error.code, error.text, false);
    }
  }

  async #tokenOf({ username: name, password }: ClientAuth, deadlineMs: number): Promise<string> {
    // Authentication goes through the log, so a leader change can lose it like a write. Retry early: leases can't wait.
    const settings = { deadlineMs, repeat: 'always' } as const;
    return (await this.call(calls.authenticate, { name, password }, settings)).token;
  }

  #ask<A>(
    outgoing: Outgoing<A>,
    endpoint: Endpoint,
    options: Required<CallOptions>,
  ): Promise<A | Failure> {
    const first = this.#send(outgoing, endpoint, options);
    if (outgoing.call.writes || this.#endpoints.all.length === 1) return first;
    const ask = (deadlineMs: number) =>
      this.#send(outgoing, this.#endpoints.after(endpoint), { ...options, deadlineMs });
    return hedge(first, { ask, won: () => this.#endpoints.failOver(endpoint) }, options.deadlineMs);
  }

  #send<A>(outgoing: Outgoing<A>, endpoint: Endpoint, options: CallOptions): Promise<A | Failure> {
    return this.#closed ? Promise.resolve(closed()) : send(outgoing, endpoint, options);
  }
}

function closed(): Failure {
  return new Failure(Code.UNAVAILABLE, CLOSED, false);
}
