// Checks whether two addresses resolve to the same endpoint, as when a member's URL changes from an IP address to a
// host name. A handshake can't wait for a DNS lookup, so it is refused and the next dial uses the cached result.

import type { LookupAddress } from 'node:dns';
import { hostOf, parseAddress } from '../address.ts';
import { resolver } from './sockets.ts';

/** The cache is cleared when it reaches this size. */
const HOSTS_MAX = 256;

export class Aliases {
  readonly #found = new Map<string, readonly string[]>();

  areSame(one: string, other: string): boolean {
    if (hostOf(one) === '' || hostOf(other) === '') return false;
    if (parseAddress(one).port !== parseAddress(other).port) return false;
    const others = this.#addressesOf(hostOf(other));
    return this.#addressesOf(hostOf(one)).some(address => others.includes(address));
  }

  /** Returns the cached addresses of the host, and starts a lookup that refreshes them. */
  #addressesOf(host: string): readonly string[] {
    resolver.lookup(host, { all: true }, (_, all) => {
      if (this.#found.size >= HOSTS_MAX) this.#found.clear();
      this.#found.set(
        host,
        (all as LookupAddress[]).map(({ address }) => address),
      );
    });
    return this.#found.get(host) ?? [];
  }
}
