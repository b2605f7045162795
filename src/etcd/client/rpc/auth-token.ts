// Manages a user's auth token: fetched before the first call, and again when a server rejects it as expired.

import { Code, etcdErrors } from '../../api/errors.ts';
import { ClientError, OLD_TOKEN } from '../client-error.ts';

/** The user's credentials. They are read again at each authentication, so a getter can supply a rotated password. */
export interface ClientAuth {
  /** The name of a user of the cluster. */
  readonly username: string;
  /** The password. It is sent in plain text unless the endpoints use https. */
  readonly password: string;
}

type Fields = Readonly<Record<string, string>>;

/** The gRPC metadata for one auth token. Calls share these objects, so a connection encodes their headers once. */
export interface AuthMetadata {
  readonly plain: Fields;
  /** Adds `hasleader`, so that a member without a leader refuses the call at once and another member can be tried. */
  readonly withLeader: Fields;
}

/**
 * The errors for an expired token. Without a token, "user name is empty" means that authentication was just enabled.
 */
const EXPIRED_TOKEN_ERRORS = [
  ': invalid auth token',
  ': user name is empty',
  etcdErrors.authOldRevision.text,
  OLD_TOKEN,
];

/**
 * Whether the server rejected the token. Matches the suffix, because calls, watches and snapshots use different
 * prefixes.
 */
export function isTokenRefusal(text: string): boolean {
  return EXPIRED_TOKEN_ERRORS.some(reason => text.endsWith(reason));
}

export class Authenticator {
  /**
   * Metadata without a token, for the Authenticate call: a server refuses even that call if it has an expired token.
   */
  readonly anonymous: AuthMetadata;
  readonly #fetchToken: ((deadlineMs: number) => Promise<string>) | null;
  #authMetadata: AuthMetadata | null;
  #fetching: Promise<void> | null = null;

  /** `fetchToken` is null for a client without a user. */
  constructor(metadata: Fields, fetchToken: ((deadlineMs: number) => Promise<string>) | null) {
    this.anonymous = authMetadataOf(metadata);
    this.#fetchToken = fetchToken;
    this.#authMetadata = fetchToken === null ? this.anonymous : null;
  }

  /** The current metadata; null while the client has to authenticate. */
  get authMetadata(): AuthMetadata | null {
    return this.#authMetadata;
  }

  /** Fetches a new token. Waiting calls share one request, because checking a password is expensive for the server. */
  renew(deadlineMs: number): Promise<void> {
    this.#fetching ??= this.#fetch(deadlineMs).finally(() => {
      this.#fetching = null;
    });
    return this.#fetching;
  }

  /** Discards a token that a server has rejected. Returns false if the client can't get another one. */
  drop(refused: AuthMetadata): boolean {
    if (refused === this.anonymous) return false;
    if (this.#authMetadata === refused) this.#authMetadata = null;
    return true;
  }

  async #fetch(deadlineMs: number): Promise<void> {
    const { plain } = this.anonymous;
    try {
      this.#authMetadata = authMetadataOf({ ...plain, token: await this.#fetchToken!(deadlineMs) });
    } catch (error) {
      if (!needsNoToken(error)) throw error;
      this.#authMetadata = authMetadataOf(plain);
    }
  }
}

function authMetadataOf(plain: Fields): AuthMetadata {
  let withLeader: Fields = { hasleader: 'true', ...plain };
  return {
    plain,
    // A program may change its own metadata at run time, for example to supply a new token.
    get withLeader() {
      for (const name in plain) {
        if (plain[name] !== withLeader[name]) withLeader = { hasleader: 'true', ...plain };
      }
      return withLeader;
    },
  };
}

function needsNoToken(error: unknown): boolean {
  if (!(error instanceof ClientError)) return false;
  return error.code === Code.UNIMPLEMENTED || error.text === etcdErrors.authNotEnabled.text;
}
