// Issues and checks tokens. Both kinds are signed, so authentication writes nothing to the log and any member can
// verify a token. A simple token is signed with the cluster's secret, and each use extends its life on that member.

import type { Host } from '../../../core/base/host.ts';
import type { MembershipVersion } from '../../../core/members/address-book.ts';
import { type ErrorStatus, etcdErrors } from '../../api/errors.ts';
import type { TokenConfig } from '../config/config.ts';
import type { Accounts } from './accounts.ts';
import {
  epochOf,
  type JwtCodec,
  jwtOf,
  readJwt,
  readSimpleToken,
  simpleToken,
} from './token-formats.ts';

export interface TokenHost extends Host {
  readonly jwt: JwtCodec;
}

/** The size of the cache of verified tokens. An evicted token is verified again on its next use. */
const CACHED_TOKENS_MAX = 50_000;
const TOKEN_CHARS_MAX = 16 * 1024;

export interface Claims {
  readonly user: string;
  /** The revision of users and roles at which the password was checked. */
  readonly signedAt: number;
}

export interface VerifiedToken extends Claims {
  endsAtMs: number;
  /** The cluster's secret at the time the token was verified. */
  readonly secret: string;
  /** The member's cluster at that time; 0 if it had none. */
  readonly cluster: number;
}

/** The cluster that tokens are bound to. */
export interface TokenCluster {
  readonly cluster: number;
  committedVersion(): Pick<MembershipVersion, 'cluster' | 'origin' | 'predecessors'>;
}

export class Tokens {
  readonly #host: TokenHost;
  readonly #membership: TokenCluster;
  readonly #config: TokenConfig;
  readonly #accounts: Accounts;
  #nowMs = 0;
  /** The auth revision at which this process first checked a JWT. */
  #firstRevision = Number.POSITIVE_INFINITY;
  readonly #known = new Map<string, VerifiedToken>();
  /** Verifications in progress. Thousands of calls may arrive with the same new token. */
  readonly #checking = new Map<string, Promise<void>>();

  constructor(host: TokenHost, config: TokenConfig, accounts: Accounts, membership: TokenCluster) {
    this.#host = host;
    this.#membership = membership;
    this.#config = config;
    this.#accounts = accounts;
  }

  async issue({ user, signedAt }: Claims): Promise<string> {
    const { jwt, ttlMs } = this.#config;
    const payload = {
      username: user,
      revision: signedAt,
      exp: Math.ceil((this.#host.clock.wall() + ttlMs) / 1000),
    };
    return jwt === null
      ? simpleToken(payload, this.#simpleKey)
      : jwtOf(this.#host.jwt, { ...payload, kontiki_epoch: this.#epoch }, jwt);
  }

  /** Returns the token's claims, or undefined until check() has verified its signature. */
  lookUp(token: string): VerifiedToken | undefined {
    return this.#known.get(token);
  }

  check(token: string): Promise<void> {
    if (this.#known.has(token) || token.length > TOKEN_CHARS_MAX) return Promise.resolve();
    const checking =
      this.#checking.get(token) ?? this.#verify(token).finally(() => this.#checking.delete(token));
    this.#checking.set(token, checking);
    return checking;
  }

  /**
   * Counts as a use of the token. As in etcd, a JWT from before the last change of users or roles is refused only for
   * calls that name keys, so an administrator can make several changes with one token.
   */
  refusalOf(pass: VerifiedToken, namesKeys = true): ErrorStatus | null {
    const { secret } = this.#accounts.settings;
    const now = this.#now();
    if (now >= pass.endsAtMs || pass.cluster !== this.#membership.cluster)
      return etcdErrors.invalidAuthToken;
    if (this.#config.jwt !== null)
      return this.#isOutdated(pass, namesKeys) ? etcdErrors.authOldRevision : null;
    pass.endsAtMs = now + this.#config.ttlMs;
    return pass.secret === secret ? null : etcdErrors.invalidAuthToken;
  }

  /** A cluster that has no predecessor accepts the JWTs of other clusters with the same key, as etcd does. */
  #mayBeOfPredecessor(epoch: unknown): boolean {
    const { cluster, origin, predecessors } = this.#membership.committedVersion();
    const isRecovering = cluster !== this.#membership.cluster;
    const hasPredecessor = isRecovering || origin !== null || predecessors !== undefined;
    return epoch !== undefined && hasPredecessor && epoch !== this.#epoch;
  }

  get #epoch(): string {
    return epochOf(this.#membership.cluster, this.#accounts.settings.secret);
  }

  /**
   * A recovery keeps the secret and may turn the auth revision back, so a recovered cluster signs with its id too. Other
   * clusters, and those that 0.4 recovered without recording a predecessor, keep the key that members of 0.4 use.
   */
  get #simpleKey(): string {
    const { secret } = this.#accounts.settings;
    const { cluster } = this.#membership;
    const committed = this.#membership.committedVersion();
    const isRecovering = committed.cluster !== cluster;
    const isRecovered = committed.origin !== null && committed.predecessors !== undefined;
    return secret !== '' && (isRecovering || isRecovered) ? `${secret} ${cluster}` : secret;
  }

  #isOutdated({ user, signedAt }: VerifiedToken, namesKeys: boolean): boolean {
    const { revision } = this.#accounts.settings;
    this.#firstRevision = Math.min(this.#firstRevision, revision);
    if (signedAt >= revision) return false;
    // A backup does not say when a password was set. Any time before this process saw the user is possible.
    const mayPredatePassword =
      signedAt < this.#firstRevision && this.#accounts.rightsOf(user).since === 0;
    return namesKeys || mayPredatePassword;
  }

  /** Returns the current time, cached so that calls arriving together read the clock once. */
  #now(): number {
    if (this.#nowMs !== 0) return this.#nowMs;
    // queueMicrotask() would make an async resource for each packet.
    void Promise.resolve().then(() => {
      this.#nowMs = 0;
    });
    this.#nowMs = this.#host.clock.wall();
    return this.#nowMs;
  }

  async #verify(token: string): Promise<void> {
    const { jwt } = this.#config;
    const { secret } = this.#accounts.settings;
    const bare = token.replace(/^Bearer /, '');
    const payload =
      jwt === null
        ? readSimpleToken(bare, this.#simpleKey)
        : await readJwt(this.#host.jwt, bare, jwt);
    if (payload === null || payload.exp * 1000 <= this.#host.clock.wall()) return;
    // An empty member does not know yet whether its cluster has a predecessor.
    if (!this.#accounts.settings.isOn) return;
    if (this.#mayBeOfPredecessor(payload.kontiki_epoch)) return;
    if (this.#known.size === CACHED_TOKENS_MAX)
      this.#known.delete(this.#known.keys().next().value!);
    const { username: user, revision: signedAt, exp } = payload;
    this.#known.set(token, {
      user,
      signedAt,
      endsAtMs: exp * 1000,
      secret,
      cluster: this.#membership.cluster,
    });
  }
}
