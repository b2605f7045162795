// Tokens of both kinds are signed, so a sign-in writes nothing to the log and every member can check it.
// A simple token is signed with the secret of the cluster, and lasts at a member while it is used there.

import { type ErrorStatus, EtcdError, etcdErrors, kontikiErrors } from '../../api/errors.ts';
import type { TokenConfig } from '../member/config.ts';
import type { Accounts } from './accounts.ts';

/** Beyond so many the oldest token is forgotten, and checked anew if it comes again. */
const KNOWN_MAX = 50_000;
const TOKEN_CHARS_MAX = 16 * 1024;

export interface Claims {
  readonly user: string;
  /** The revision of users and roles at which the password was checked. */
  readonly signedAt: number;
}

export interface Pass extends Claims {
  endsAtMs: number;
  /** Of the cluster, when the token was checked. */
  readonly secret: string;
}

export class Tokens {
  readonly #config: TokenConfig;
  readonly #accounts: Accounts;
  readonly #known = new Map<string, Pass>();
  /** Thousands of calls may come with one new token. */
  readonly #checking = new Map<string, Promise<void>>();

  constructor(config: TokenConfig, accounts: Accounts) {
    this.#config = config;
    this.#accounts = accounts;
  }

  async issue({ user, signedAt }: Claims): Promise<string> {
    const { jwt, ttlMs } = this.#config;
    const key = jwt === null ? Buffer.from(this.#accounts.settings.secret) : jwt.signingKey;
    if (key === null) throw new EtcdError(kontikiErrors.verifiesOnly);
    const { SignJWT } = await import('jose/jwt/sign');
    const exp = Math.ceil((Date.now() + ttlMs) / 1000);
    const header = { alg: this.#algorithm, typ: 'JWT' };
    return new SignJWT({ username: user, revision: signedAt, exp })
      .setProtectedHeader(header)
      .sign(key);
  }

  /** Undefined until check() has found its signature good. */
  passOf(token: string): Pass | undefined {
    return this.#known.get(token);
  }

  check(token: string): Promise<void> {
    if (this.#known.has(token) || token.length > TOKEN_CHARS_MAX) return Promise.resolve();
    const checking =
      this.#checking.get(token) ?? this.#verify(token).finally(() => this.#checking.delete(token));
    this.#checking.set(token, checking);
    return checking;
  }

  /** Counts as a use of the token. */
  refusalOf(pass: Pass): ErrorStatus | null {
    const { revision, secret } = this.#accounts.settings;
    const now = Date.now();
    if (now >= pass.endsAtMs) return etcdErrors.invalidAuthToken;
    if (this.#config.jwt !== null)
      return pass.signedAt < revision ? etcdErrors.authOldRevision : null;
    pass.endsAtMs = now + this.#config.ttlMs;
    return pass.secret === secret ? null : etcdErrors.invalidAuthToken;
  }

  get #algorithm(): string {
    return this.#config.jwt?.algorithm ?? 'HS256';
  }

  async #verify(token: string): Promise<void> {
    const { jwtVerify } = await import('jose/jwt/verify');
    const { secret } = this.#accounts.settings;
    if (this.#config.jwt === null && secret === '') return;
    const key = this.#config.jwt?.verifyingKey ?? Buffer.from(secret);
    const options = { algorithms: [this.#algorithm] };
    const verified = await jwtVerify(token.replace(/^Bearer /, ''), key, options).catch(() => null);
    const { username: user, revision, exp = Infinity } = verified?.payload ?? {};
    if (typeof user !== 'string' || typeof revision !== 'number' || revision < 1) return;
    if (this.#known.size === KNOWN_MAX) this.#known.delete(this.#known.keys().next().value!);
    const signedAt = Math.min(Math.floor(revision), Number.MAX_SAFE_INTEGER);
    this.#known.set(token, { user, signedAt, endsAtMs: exp * 1000, secret });
  }
}
