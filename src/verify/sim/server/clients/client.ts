// A small client of one simulated server. It signs in as needed, and repeats only calls whose token was refused.

import { utf8Of } from '../../../../core/base/utf8.ts';
import { etcdErrors } from '../../../../etcd/api/errors.ts';
import type {
  PutResponse,
  RangeRequest,
  RangeResponse,
  TxnRequest,
  TxnResponse,
} from '../../../../etcd/api/kv.ts';
import { emptyPutRequest, emptyRangeRequest } from '../../../../etcd/api/kv-codec.ts';
import type { Method } from '../../../../etcd/api/methods.ts';
import { toBytes } from '../../../../etcd/api/proto-writer.ts';
import { emptyTxnRequest } from '../../../../etcd/api/txn-codec.ts';
import { type Call, calls } from '../../../../etcd/client/rpc/calls.ts';
import type { CallError } from '../../../../etcd/grpc/status.ts';
import { prefixEnd } from '../../../../etcd/kv/bytes.ts';
import { type Endpoint, type SimCallOptions, SimConnection } from '../../host/calls/connection.ts';
import type { World } from '../../time/world.ts';

export interface Credentials {
  readonly user: string;
  readonly password: string;
}

export type Outcome<A> = { readonly response: A } | { readonly error: CallError };

export const DEADLINE_MS = 5000;
const TOKEN_ERRORS: readonly string[] = [
  etcdErrors.invalidAuthToken,
  etcdErrors.authOldRevision,
  etcdErrors.userEmpty,
].map(({ text }) => text);

export function needsSignIn({ message }: { readonly message: string }): boolean {
  return TOKEN_ERRORS.some(text => message.endsWith(text));
}

/** Defines a call that client/rpc/calls.ts lacks. */
export function defineCall<Q, A>(
  { path }: Method,
  encode: Call<Q, A>['encode'],
  decode: Call<Q, A>['decode'],
): Call<Q, A> {
  return { path, writes: true, encode, decode };
}

export function callOnce<Q, A>(
  connection: SimConnection,
  { path, encode, decode }: Call<Q, A>,
  request: Q,
  options: SimCallOptions,
): Promise<Outcome<A>> {
  return new Promise(resolve => {
    const call = connection.stream(path, options);
    call.onMessage = message => resolve({ response: decode(message) });
    call.onEnd = error => error !== null && resolve({ error });
    call.send(toBytes(encode, request));
    call.halfClose();
  });
}

export class SimClient {
  readonly #world: World;
  readonly #connection: SimConnection;
  readonly #credentials: Credentials | null;
  #metadata: Record<string, string> = {};

  constructor(world: World, endpoint: Endpoint, credentials: Credentials | null) {
    this.#world = world;
    this.#connection = new SimConnection(endpoint);
    this.#credentials = credentials;
  }

  put(key: string, value: string): Promise<Outcome<PutResponse>> {
    return this.call(calls.put, { ...emptyPutRequest(), key: utf8Of(key), value: utf8Of(value) });
  }

  get(key: string, options: Partial<RangeRequest> = {}): Promise<Outcome<RangeResponse>> {
    return this.call(calls.range, { ...emptyRangeRequest(), key: utf8Of(key), ...options });
  }

  range(prefix: string, options: Partial<RangeRequest> = {}): Promise<Outcome<RangeResponse>> {
    return this.get(prefix, { rangeEnd: prefixEnd(utf8Of(prefix))!, ...options });
  }

  txn(request: Partial<TxnRequest>): Promise<Outcome<TxnResponse>> {
    return this.call(calls.txn, { ...emptyTxnRequest(), ...request });
  }

  /** Makes a call of client/rpc/calls.ts. The deadline includes signing in. */
  async call<Q, A>(
    method: Call<Q, A>,
    request: Q,
    deadlineMs: number = DEADLINE_MS,
  ): Promise<Outcome<A>> {
    const endsAt = this.#world.nowMs + deadlineMs;
    const options = (): SimCallOptions => ({
      deadlineMs: endsAt - this.#world.nowMs,
      metadata: this.#metadata,
    });
    for (;;) {
      const outcome = await callOnce(this.#connection, method, request, options());
      if (this.#credentials === null || 'response' in outcome || !needsSignIn(outcome.error))
        return outcome;
      const { user: name, password } = this.#credentials;
      const signIn = await callOnce(
        this.#connection,
        calls.authenticate,
        { name, password },
        options(),
      );
      if ('error' in signIn) return signIn;
      this.#metadata = { token: signIn.response.token };
    }
  }
}
