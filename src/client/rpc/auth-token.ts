// The token of a user: fetched before the first call, and again when a server says that it has ended.

import { Code, etcdErrors } from '../../api/errors.ts';
import { ClientError, OLD_TOKEN } from '../client-error.ts';

/** Read again at each sign-in: a getter can give a password that has changed. */
export interface ClientAuth {
  /** The name of a user of the cluster. */
  readonly username: string;
  /** It travels as plain text unless the endpoints are https. */
  readonly password: string;
}

type Fields = Readonly<Record<string, string>>;

/** The metadata of calls under one token. Calls share these objects, so a connection encodes their headers once. */
export interface Pass {
  readonly plain: Fields;
  /** A member without a leader refuses such a call at once, and another member can be asked. */
  readonly withLeader: Fields;
}

/** Without a token "user name is empty" means that authentication was switched on meanwhile. */
const ENDED = [
  ': invalid auth token',
  ': user name is empty',
  etcdErrors.authOldRevision.text,
  OLD_TOKEN,
];

/** What stands before the reason differs between calls, watches and snapshots. */
export function isTokenRefusal(text: string): boolean {
  return ENDED.some(reason => text.endsWith(reason));
}

export class SignIn {
  /** For the call that signs in: a server refuses even that one with a token that has ended. */
  readonly anonymous: Pass;
  readonly #fetchToken: ((deadlineMs: number) => Promise<string>) | null;
  #pass: Pass | null;
  #fetching: Promise<void> | null = null;

  /** `fetchToken` is null for a client without a user. */
  constructor(metadata: Fields, fetchToken: ((deadlineMs: number) => Promise<string>) | null) {
    this.anonymous = passOf(metadata);
    this.#fetchToken = fetchToken;
    this.#pass = fetchToken === null ? this.anonymous : null;
  }

  /** Null while the client has to sign in. */
  get pass(): Pass | null {
    return this.#pass;
  }

  /** All waiting calls share one sign-in, for checking a password costs a server much time. */
  renew(deadlineMs: number): Promise<void> {
    this.#fetching ??= this.#fetch(deadlineMs).finally(() => {
      this.#fetching = null;
    });
    return this.#fetching;
  }

  /** Drops a pass that a server has refused. False when no other one can be had. */
  drop(refused: Pass): boolean {
    if (refused === this.anonymous) return false;
    if (this.#pass === refused) this.#pass = null;
    return true;
  }

  async #fetch(deadlineMs: number): Promise<void> {
    const { plain } = this.anonymous;
    try {
      this.#pass = passOf({ ...plain, token: await this.#fetchToken!(deadlineMs) });
    } catch (error) {
      if (!needsNoToken(error)) throw error;
      this.#pass = passOf(plain);
    }
  }
}

function passOf(plain: Fields): Pass {
  let withLeader: Fields = { hasleader: 'true', ...plain };
  return {
    plain,
    // A program may change its own metadata while it runs, to give a new token for example.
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
