// A session is an index of the log, which is easy to guess, and it keeps answers with values in them. With
// permissions on, a user knows its session by a name: the index under a permutation that depends on the user
// and on the cluster's secret (a Feistel network of HMACs). Another user who tries that name misses the session.

import { createHmac } from 'node:crypto';

const HALF = 2 ** 26;
/** Names lie above every index. */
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

  /** 0 for a number that is no name. */
  sessionOf(name: number): number {
    if (name < FIRST_NAME || this.secret === '') return 0;
    return this.#known.get(name) ?? this.#learn(name);
  }

  #learn(name: number): number {
    const session = this.#permute(name - FIRST_NAME, ROUNDS.toReversed());
    if (this.#known.size === KNOWN_MAX) this.#known.clear();
    this.#known.set(name, session);
    return session;
  }

  #permute(number: number, rounds: readonly number[]): number {
    let [left, right] = [Math.floor(number / HALF), number % HALF];
    for (const round of rounds) {
      const hash = createHmac('sha256', this.secret)
        .update(`session ${round} ${right} ${this.#user}`)
        .digest();
      [left, right] = [right, left ^ (hash.readUInt32BE() % HALF)];
    }
    return right * HALF + left;
  }
}
