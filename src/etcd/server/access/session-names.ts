// Hides session ids from other users. A session id follows the log index, so it is easy to guess, and a session caches
// responses that contain values. With authentication enabled, a user gets a session "name" instead: the id under a
// permutation keyed by the user and the cluster's secret (a Feistel network of HMACs). For any other user, the same
// name maps to a different id.

import { viewOf } from '../../../core/base/bytes.ts';
import { createHmac } from '../../../core/base/hashes.ts';

const HALF = 2 ** 26;
/** Names are greater than every session id. */
const FIRST_NAME = HALF * HALF;
const ROUNDS = [0, 1, 2, 3, 4, 5, 6, 7];
const KNOWN_MAX = 64;

export class SessionNames {
  readonly secret: string;
  readonly #user: string;
  readonly #known = new Map<number, number>();

  constructor({ secret, user }: { secret: string; user: string }) {
    this.secret = secret;
    this.#user = user;
  }

  nameOf(session: number): number {
    return FIRST_NAME + this.#permute(session, ROUNDS);
  }

  /** Maps a name back to its session id. Returns 0 if the number is not a name. */
  sessionOf(name: number): number {
    if (name < FIRST_NAME || this.secret === '') return 0;
    return this.#known.get(name) ?? this.#decodeAndCache(name);
  }

  #decodeAndCache(name: number): number {
    const session = this.#permute(name - FIRST_NAME, ROUNDS.toReversed());
    if (this.#known.size === KNOWN_MAX) this.#known.clear();
    this.#known.set(name, session);
    return session;
  }

  #permute(number: number, rounds: readonly number[]): number {
    let left = Math.floor(number / HALF);
    let right = number % HALF;
    for (const round of rounds) {
      const hash = createHmac('sha256', this.secret)
        .update(`session ${round} ${right} ${this.#user}`)
        .digest();
      [left, right] = [right, left ^ (viewOf(hash).getUint32(0) % HALF)];
    }
    return right * HALF + left;
  }
}
