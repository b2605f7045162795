// Whether two addresses are one place under two names, as when a member's URL changes from an IP address to a
// host name. A handshake can't wait for a look-up: it is refused, and the next dial finds the answer.

import type { LookupAddress } from 'node:dns';
import { hostOf, parseAddress } from '../address.ts';
import { names } from './sockets.ts';

/** Beyond so many all are forgotten. */
const HOSTS_MAX = 256;

export class Aliases {
  readonly #found = new Map<string, readonly string[]>();

  areSame(one: string, other: string): boolean {
    if (hostOf(one) === '' || hostOf(other) === '') return false;
    if (parseAddress(one).port !== parseAddress(other).port) return false;
    const others = this.#addressesOf(hostOf(other));
    return this.#addressesOf(hostOf(one)).some(address => others.includes(address));
  }

  /** By the last look-up. Begins the next one. */
  #addressesOf(host: string): readonly string[] {
    names.lookup(host, { all: true }, (_, all) => {
      if (this.#found.size >= HOSTS_MAX) this.#found.clear();
      this.#found.set(
        host,
        (all as LookupAddress[]).map(({ address }) => address),
      );
    });
    return this.#found.get(host) ?? [];
  }
}
