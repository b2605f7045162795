// The oracle of one call. A response must be right for one of the states that its cluster had during the call. For a
// linearizable call these begin with the newest state of any member, and for a local call with that of the called one.

import type { Endpoint } from '../../host/calls/connection.ts';
import type { PropertyId } from '../../oracles/properties.ts';
import type { Caller } from './caller.ts';
import type { Token } from './keyring.ts';
import type { ClusterModel, Step } from './model/cluster-model.ts';
import { isAllowed, type Requirement } from './model/permissions.ts';
import type { State } from './model/state.ts';

export class CallOracle {
  readonly startedAtMs: number;
  readonly #caller: Caller;
  readonly #path: string;
  readonly #endpoint: Endpoint;
  readonly #token: Token | null;
  readonly #model: ClusterModel | null;
  readonly #fromIndex: number;

  /** Call this before the request is sent. */
  constructor(caller: Caller, path: string, isLocal: boolean) {
    this.startedAtMs = caller.context.world.nowMs;
    this.#caller = caller;
    this.#path = path;
    this.#endpoint = caller.endpoint;
    this.#token = caller.token;
    this.#model = caller.model;
    this.#fromIndex = isLocal ? caller.endpoint.member.kv.applied.index : (this.#model?.index ?? 0);
  }

  /** Null if no single model covers the whole call. */
  get model(): ClusterModel | null {
    return this.#caller.context.models.of(this.#endpoint) === this.#model ? this.#model : null;
  }

  /** The step before the call, and those since. */
  get steps(): Step[] | null {
    return this.model?.since(this.#fromIndex) ?? null;
  }

  check(property: PropertyId, holds: boolean, problem: string): void {
    const { context, number } = this.#caller;
    const { process, name } = this.#endpoint;
    context.judge.check(
      property,
      process.node,
      holds,
      () =>
        `operation ${number}, ${this.#path} by "${this.#token?.user ?? ''}" at ${name}: ${problem}`,
    );
  }

  checkSomeState(property: PropertyId, holds: (state: State) => boolean, problem: string): void {
    const { steps } = this;
    if (steps !== null)
      this.check(
        property,
        steps.some(step => holds(step.state)),
        problem,
      );
  }

  /** Checks that a caller that was served had valid credentials and the permission. */
  checkAccess(requirement: Requirement): void {
    const token = this.#token;
    const isValid = token !== null && (this.#isOfCluster(token) || this.#takesForeignTokens);
    const problem =
      token === null
        ? 'served without credentials'
        : 'served with a token that this cluster has not issued';
    if (this.#requiresAuth) this.check('access', isValid, problem);
    else this.#checkUnlessOpen(() => isValid, problem);
    if (token !== null && this.#isOfCluster(token))
      this.#checkUnlessOpen(
        state => this.#caller.keyring.passwordOf(state, token.user) === token.password,
        'served with the token of an earlier password',
      );
    this.checkPermission(requirement);
  }

  /** `revision` is that of data in the response. A permission that ended before it does not count. */
  checkPermission(requirement: Requirement, revision: number = 0): void {
    const user = this.#token?.user;
    this.checkSomeState(
      'access',
      state =>
        state.kv.revision >= revision &&
        (this.#isOpen(state) || (user !== undefined && isAllowed(state, user, requirement))),
      'served without the permission',
    );
  }

  #checkUnlessOpen(holds: (state: State) => boolean, problem: string): void {
    this.checkSomeState('access', state => this.#isOpen(state) || holds(state), problem);
  }

  #isOpen({ accounts }: State): boolean {
    return !accounts.isOn && !this.#requiresAuth;
  }

  #isOfCluster({ cluster }: Token): boolean {
    return cluster === this.#endpoint.member.membership.cluster;
  }

  get #requiresAuth(): boolean {
    return this.#endpoint.member.config.rootPasswordFile !== null;
  }

  /** As in etcd, a cluster that has replaced no other accepts every JWT that was signed with its key. */
  get #takesForeignTokens(): boolean {
    const { config, membership } = this.#endpoint.member;
    const { origin, predecessors } = membership.committedVersion();
    return config.tokens.jwt !== null && origin === null && predecessors === undefined;
  }
}
