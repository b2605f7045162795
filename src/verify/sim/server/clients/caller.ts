// The client of one operation: its user, its server, and calls whose access is checked against the model.

import { etcdErrors } from '../../../../etcd/api/errors.ts';
import type { Method } from '../../../../etcd/api/methods.ts';
import { type Call, calls } from '../../../../etcd/client/rpc/calls.ts';
import { type CallError, Status } from '../../../../etcd/grpc/status.ts';
import type { SimClientCall } from '../../host/calls/client-call.ts';
import type { Endpoint, SimCallOptions, SimConnection } from '../../host/calls/connection.ts';
import type { Judge } from '../../oracles/judge.ts';
import type { Prng } from '../../time/prng.ts';
import type { World } from '../../time/world.ts';
import type { Plan } from '../../types.ts';
import type { ClientCounts } from '../../workloads/clients.ts';
import { CallOracle } from './call-oracle.ts';
import { callOnce, DEADLINE_MS, needsSignIn } from './client.ts';
import type { Keyring, Token } from './keyring.ts';
import type { ClusterModel } from './model/cluster-model.ts';
import type { Models } from './model/models.ts';
import { isAllowed, type Requirement } from './model/permissions.ts';

/** The parts that all operations of a run share. */
export interface Context {
  readonly world: World;
  readonly plan: Plan;
  readonly judge: Judge;
  readonly models: Models;
  readonly counts: ClientCounts;
  readonly rootPassword: string;
  readonly passwords: string[];
  /** Checks that run when the run ends. */
  readonly finalChecks: (() => void)[];
  endpoints(): Endpoint[];
  keyringOf(deployment: string): Keyring;
  connect(endpoint: Endpoint, random: Prng): SimConnection;
  sleep(ms: number): Promise<void>;
}

export interface AskOptions extends SimCallOptions {
  /** Whether the member may answer from its own state. */
  readonly isLocal?: boolean;
  /** Whether the call needs more permissions than its requirement names. */
  readonly mayBeDenied?: boolean;
}

export interface Answer<A> {
  readonly response: A | null;
  readonly error: CallError | null;
  readonly oracle: CallOracle;
}

export interface Stream {
  readonly call: SimClientCall;
  readonly oracle: CallOracle;
  readonly ended: Promise<CallError | null>;
}

const DEFINITE: readonly number[] = [
  Status.INVALID_ARGUMENT,
  Status.PERMISSION_DENIED,
  Status.UNAUTHENTICATED,
  Status.NOT_FOUND,
  Status.RESOURCE_EXHAUSTED,
];

/** Whether the error promises that the call has had no effect. */
export function isDefinite({ sent, code }: CallError): boolean {
  return !sent || DEFINITE.includes(code);
}

export class Caller {
  readonly context: Context;
  readonly number: number;
  readonly random: Prng;
  readonly keyring: Keyring;
  endpoint: Endpoint;
  /** Null for a caller that never signs in. */
  user: string | null = null;
  token: Token | null = null;
  /** Whether the client is slow to read all its streams. */
  isSlow = false;

  constructor(context: Context, number: number, random: Prng, endpoint: Endpoint) {
    this.context = context;
    this.number = number;
    this.random = random;
    this.endpoint = endpoint;
    this.keyring = context.keyringOf(endpoint.deployment);
  }

  get model(): ClusterModel | null {
    return this.context.models.of(this.endpoint);
  }

  /** Continues at any server of the same deployment. */
  failOver(): void {
    const all = this.context.endpoints().filter(one => one.deployment === this.endpoint.deployment);
    this.endpoint = this.random.pick(all) ?? this.endpoint;
  }

  /** A second client of the same operation, with the same credentials. */
  fork(): Caller {
    const { context, number, random, endpoint, user, token } = this;
    return Object.assign(new Caller(context, number, random, endpoint), { user, token });
  }

  actAs(user: string): void {
    this.user = user;
    this.token = this.keyring.current.get(user) ?? null;
  }

  async signIn(user: string, password: string): Promise<boolean> {
    const { response, oracle } = await this.askOnce(
      calls.authenticate,
      { name: user, password },
      null,
      { isLocal: true },
    );
    if (response === null) return false;
    oracle.checkSomeState(
      'access',
      state => this.keyring.passwordOf(state, user) === password,
      `${user} signed in with a wrong password`,
    );
    const metadata = this.random.pick([
      { token: response.token },
      { authorization: `Bearer ${response.token}` },
    ]);
    this.token = { user, password, cluster: this.endpoint.member.membership.cluster, metadata };
    this.keyring.add(this.token);
    return true;
  }

  /** Makes a call, and repeats it after signing in if it needs a new token. A null requirement admits anybody. */
  async ask<Q, A>(
    method: Call<Q, A>,
    request: Q,
    requirement: Requirement | null,
    options: AskOptions = {},
  ): Promise<Answer<A>> {
    const { user, context, keyring } = this;
    const answer = await this.askOnce(method, request, requirement, options);
    if (user === null || answer.error === null || !needsSignIn(answer.error)) return answer;
    const password =
      user === 'root' ? context.rootPassword : keyring.passwordOf(this.model?.state, user);
    return (await this.signIn(user, password ?? 'unknown'))
      ? this.askOnce(method, request, requirement, options)
      : answer;
  }

  async askOnce<Q, A>(
    method: Call<Q, A>,
    request: Q,
    requirement: Requirement | null,
    options: AskOptions,
  ): Promise<Answer<A>> {
    const { counts, connect, world } = this.context;
    const oracle = new CallOracle(this, method.path, options.isLocal ?? false);
    const local = new CallOracle(this, method.path, true);
    const user = this.token?.user ?? '';
    counts.operations += 1;
    const outcome = await callOnce(
      connect(this.endpoint, this.random),
      method,
      request,
      this.#callOptions(options),
    );
    if ('response' in outcome) {
      counts.acknowledged += 1;
      if (requirement !== null) oracle.checkAccess(requirement);
      return { response: outcome.response, error: null, oracle };
    }
    const { error } = outcome;
    world.digest(error.code);
    counts[isDefinite(error) ? 'failed' : 'unknown'] += 1;
    // A handler throws when it finds its store damaged.
    if (!this.context.plan.classes.includes('bitRot'))
      oracle.check('A-53', error.message !== 'internal error', 'the handler has thrown');
    if (
      requirement !== null &&
      !options.mayBeDenied &&
      error.message === etcdErrors.permissionDenied.text
    )
      local.checkSomeState(
        'answer',
        state => !isAllowed(state, user, requirement),
        'denied in spite of the permission',
      );
    return { response: null, error, oracle };
  }

  /** Starts a stream with its first request. Some clients are slow to read it. */
  stream({ path, kind }: Method, request: Uint8Array, options: AskOptions): Stream {
    const { context, random } = this;
    const oracle = new CallOracle(this, path, options.isLocal ?? false);
    const call = context.connect(this.endpoint, random).stream(path, this.#callOptions(options));
    const ended = new Promise<CallError | null>(resolve => {
      call.onEnd = resolve;
    });
    call.send(request);
    if (kind !== 'bidi') call.halfClose();
    if (this.isSlow || random.chance(0.25)) {
      call.pause();
      void context.sleep(random.between(10, 4000)).then(() => call.resume());
    }
    return { call, oracle, ended };
  }

  #callOptions({ deadlineMs, metadata }: AskOptions): SimCallOptions {
    const { random, token } = this;
    const extra = metadata ?? (random.chance(0.2) ? { hasleader: 'true' } : null);
    return {
      deadlineMs: deadlineMs ?? (random.chance(0.03) ? random.between(1, 10) : DEADLINE_MS),
      metadata:
        extra === null && token !== null ? token.metadata : { ...token?.metadata, ...extra },
    };
  }
}
