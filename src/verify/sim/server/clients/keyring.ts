// The passwords and tokens that the clients of one deployment have had, including those that are no longer valid.

import { isHashOf } from '../../host/member-host.ts';
import type { Credentials } from './client.ts';
import type { State } from './model/state.ts';

export interface Token extends Credentials {
  readonly cluster: number;
  readonly metadata: Readonly<Record<string, string>>;
}

export class Keyring {
  readonly current = new Map<string, Token>();
  readonly issued: Token[] = [];
  readonly #passwords: readonly string[];
  readonly #byHash = new Map<string, string | undefined>();

  /** `passwords` grows by every password that an administrator tries to set. */
  constructor(passwords: readonly string[]) {
    this.#passwords = passwords;
  }

  add(token: Token): void {
    this.current.set(token.user, token);
    this.issued.push(token);
  }

  passwordOf(state: State | undefined, user: string): string | undefined {
    const hash = state?.accounts.users.get(user)?.hash ?? '';
    if (!this.#byHash.has(hash))
      this.#byHash.set(
        hash,
        this.#passwords.findLast(password => isHashOf(password, hash)),
      );
    return this.#byHash.get(hash);
  }
}
