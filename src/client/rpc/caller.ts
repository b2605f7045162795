// Makes one call, signed in, over as many endpoints and attempts as attempts.ts allows.

import { Code } from '../../api/errors.ts';
import { toBytes } from '../../api/proto-writer.ts';
import { SESSION_METADATA } from '../../api/store.ts';
import type { CallOptions, ClientStream } from '../../grpc/calls.ts';
import { ClientError } from '../client-error.ts';
import { pause } from '../pause.ts';
import { REASON_MS, within } from '../within.ts';
import { Attempts } from './attempts.ts';
import { type ClientAuth, isTokenRefusal, type Pass, SignIn } from './auth-token.ts';
import { type Call, calls } from './calls.ts';
import type { Endpoint, EndpointList } from './endpoints.ts';
import { CLOSED, Failure } from './failure.ts';
import { firstOrSecond } from './hedged-read.ts';
import { type Outgoing, send } from './send.ts';

/** Settings of one call; what is left out comes from the client. */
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
  /** The number of a write in its session: with it, the write may be repeated. */
  readonly session?: string;
}

export interface OpenStream {
  readonly stream: ClientStream;
  readonly endpoint: string;
  /** Makes the next calls go to another server. */
  leave(): void;
  /** The server has refused the token of this stream. False when the client has no user to sign in as. */
  dropToken(): boolean;
}

/** Opens streams to the server that is in use. */
export interface StreamConnector {
  needsSignIn(): boolean;
  signIn(): Promise<void>;
  open(): OpenStream;
}

export interface CallerDefaults {
  readonly deadlineMs: number;
  readonly metadata: Readonly<Record<string, string>>;
  readonly auth?: ClientAuth | undefined;
}

/** A new JWT is old at once when users or roles change meanwhile. */
const SIGN_INS_MAX = 5;
const LAST_ATTEMPT_MS_MIN = 5;
const NEED_NO_TOKEN: ReadonlySet<string> = new Set([calls.authenticate.path, calls.health.path]);

export class Caller {
  /** The deadline of calls that name none. */
  readonly deadlineMs: number;
  readonly #endpoints: EndpointList;
  readonly #signIn: SignIn;
  #closed = false;

  constructor(endpoints: EndpointList, { deadlineMs, metadata, auth }: CallerDefaults) {
    this.#endpoints = endpoints;
    this.deadlineMs = deadlineMs;
    this.#signIn = new SignIn(metadata, auth ? ms => this.#tokenOf(auth, ms) : null);
  }

  /** Asks whichever endpoint answers. */
  async call<Q, A>(call: Call<Q, A>, request: Q, settings: WriteSettings = {}): Promise<A> {
    const { signal, session } = settings;
    const outgoing = { call, bytes: toBytes(call.encode, request), signal };
    const attempts = this.#attemptsOf(call.writes, settings);
    const kind = call.isLocal?.(request) ? 'plain' : 'withLeader';
    let endpoint = this.#endpoints.current;
    const ask = (pass: Pass) => {
      endpoint = this.#endpoints.current;
      const metadata =
        session === undefined ? pass[kind] : { ...pass[kind], [SESSION_METADATA]: session };
      return this.#ask(outgoing, endpoint, { deadlineMs: attempts.nextMs, metadata });
    };
    for (;;) {
      const answer = await this.#signedIn(outgoing, attempts, ask);
      if (!(answer instanceof Failure)) return answer;
      await this.#beforeNext(attempts, answer, endpoint, signal);
    }
  }

  /** Asks this endpoint, once. It needs no leader. */
  async callAt<Q, A>(
    address: string | undefined,
    call: Call<Q, A>,
    request: Q,
    settings: CallSettings = {},
  ): Promise<A> {
    let endpoint = this.#at(address);
    const outgoing = { call, bytes: toBytes(call.encode, request), signal: settings.signal };
    const attempts = this.#attemptsOf(call.writes, settings);
    const answer = await this.#signedIn(outgoing, attempts, ({ plain }) => {
      endpoint = this.#at(address);
      return this.#send(outgoing, endpoint, { deadlineMs: attempts.leftMs, metadata: plain });
    });
    if (!(answer instanceof Failure)) return answer;
    attempts.failed(answer);
    throw attempts.errorOf(answer, endpoint.address, settings.signal);
  }

  /**
   * Streams without a deadline, each to the endpoint that is in use then. Servers end them when they
   * have no leader, for others may have one.
   */
  streams(path: string): StreamConnector {
    return {
      needsSignIn: () => this.#signIn.pass === null,
      signIn: () => this.#signIn.renew(this.deadlineMs),
      open: () => {
        const pass = this.#signIn.pass!;
        const metadata = { ...pass.plain, hasleader: 'true' };
        return this.#open(this.#endpoints.current, path, pass, { metadata });
      },
    };
  }

  /** A stream to one server, which needs no leader for it. */
  async streamAt(
    address: string | undefined,
    path: string,
    settings: CallSettings,
  ): Promise<OpenStream> {
    const { deadlineMs = Number.POSITIVE_INFINITY, signal } = settings;
    const pass = await this.#pass(Math.min(deadlineMs, this.deadlineMs), signal);
    const endpoint = this.#at(address);
    if (this.#closed) throw closed().toError(false, endpoint.address);
    if (pass instanceof Failure) throw pass.toError(false, endpoint.address);
    return this.#open(endpoint, path, pass, { deadlineMs, metadata: pass.plain });
  }

  /** Calls in flight fail now; those to come, at once. */
  close(): void {
    this.#closed = true;
    this.#endpoints.close();
  }

  #at(address: string | undefined): Endpoint {
    return address === undefined ? this.#endpoints.current : this.#endpoints.get(address);
  }

  #open(endpoint: Endpoint, path: string, pass: Pass, options: CallOptions): OpenStream {
    return {
      stream: endpoint.channel().stream(path, options),
      endpoint: endpoint.address,
      leave: () => this.#endpoints.leave(endpoint),
      dropToken: () => this.#signIn.drop(pass),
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

  /** Resolves when the next attempt is due; throws the call's error when there is none. */
  async #beforeNext(
    attempts: Attempts,
    failure: Failure,
    endpoint: Endpoint,
    signal?: AbortSignal,
  ): Promise<void> {
    if (failure.leavesEndpoint) this.#endpoints.leave(endpoint);
    const goesOn = attempts.failed(failure) && !this.#closed;
    const { pauseMs } = attempts;
    if (goesOn && pauseMs > 0) await pause(pauseMs, signal);
    if (!goesOn || signal?.aborted) throw attempts.errorOf(failure, endpoint.address, signal);
    // A timer may fire a little early, and an attempt without time would only leave the outcome open.
    if (attempts.leftMs < LAST_ATTEMPT_MS_MIN)
      throw attempts.errorOf(failure.outOfTime(), endpoint.address);
  }

  /** Asks with the token of the moment, and again with a new one when the server refuses that. */
  async #signedIn<A>(
    { call, signal }: Outgoing<A>,
    attempts: Attempts,
    ask: (pass: Pass) => Promise<A | Failure>,
  ): Promise<A | Failure> {
    if (NEED_NO_TOKEN.has(call.path)) return ask(this.#signIn.anonymous);
    for (let signIns = 0; ; signIns++) {
      const pass = this.#signIn.pass ?? (await this.#pass(attempts.leftMs, signal));
      if (pass instanceof Failure) return pass;
      const answer = await ask(pass);
      const isRefused = answer instanceof Failure && isTokenRefusal(answer.message);
      if (!isRefused || !this.#signIn.drop(pass) || signIns === SIGN_INS_MAX) return answer;
    }
  }

  /** Signs in if need be. A failure of that is the failure of a call that was never sent. */
  async #pass(leftMs: number, signal: AbortSignal | undefined): Promise<Pass | Failure> {
    try {
      while (this.#signIn.pass === null) {
        // Other calls share this sign-in, so a call with little time must not cut it short.
        await within(
          this.#signIn.renew(Math.max(leftMs, this.deadlineMs)),
          leftMs + REASON_MS,
          signal,
        );
      }
      return this.#signIn.pass;
    } catch (error) {
      if (!(error instanceof ClientError)) throw error;
      return new Failure(error.code, error.text, false);
    }
  }

  async #tokenOf({ username: name, password }: ClientAuth, deadlineMs: number): Promise<string> {
    // A sign-in goes through the log, and is lost with a leader as a write is. Leases can't wait for its whole deadline.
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
    return firstOrSecond(
      first,
      { ask, won: () => this.#endpoints.leave(endpoint) },
      options.deadlineMs,
    );
  }

  #send<A>(outgoing: Outgoing<A>, endpoint: Endpoint, options: CallOptions): Promise<A | Failure> {
    return this.#closed ? Promise.resolve(closed()) : send(outgoing, endpoint, options);
  }
}

function closed(): Failure {
  return new Failure(Code.UNAVAILABLE, CLOSED, false);
}
