// What the lines of a log leave open. A log is called sound only when its leaders and commits could all be judged.

import type { ServerView } from './frame.ts';
import type { Seen } from './seen.ts';
import type { SeenLog } from './seen-log.ts';

export interface Uncovered {
  /** Leaders whose log no line has told while they led. */
  readonly unseen: readonly string[];
  /** A term that has entries, and whose leader no line has named. */
  readonly unled: number | null;
  /** A server that has committed up to an index at which no line has shown its log. */
  readonly unshown: { readonly server: string; readonly index: number } | null;
}

export class Coverage {
  /** By server and term: the leader's name while its log is untold, null afterwards. */
  readonly #leaderships = new Map<string, string | null>();
  readonly #isLed = new Map<number, boolean>();
  readonly #unshown = new Map<string, number>();
  #earlier: Uncovered = { unseen: [], unled: null, unshown: null };

  get gaps(): Uncovered {
    const { unseen, unled, unshown } = this.#earlier;
    const leaders = [...this.#leaderships.values()].filter(name => name !== null);
    const [commit = null] = [...this.#unshown].map(([server, index]) => ({ server, index }));
    return {
      unseen: [...new Set([...unseen, ...leaders])],
      unled: unled ?? [...this.#isLed].find(([, isLed]) => !isLed)?.[0] ?? null,
      unshown: unshown ?? commit,
    };
  }

  endCluster(): void {
    this.#earlier = this.gaps;
    for (const known of [this.#leaderships, this.#isLed, this.#unshown]) known.clear();
  }

  watch(server: string, now: ServerView, { isTold, cells }: SeenLog): void {
    if (now.up && now.role === 'leader') this.#leads(server, now.term, isTold);
    const term = cells.at(-1)?.term ?? 0;
    if (term > 0 && !this.#isLed.has(term)) this.#isLed.set(term, false);
    if (now.commit > (isTold ? cells.length : 0)) this.#unshown.set(server, now.commit);
    else this.#unshown.delete(server);
  }

  #leads(server: string, term: number, isTold: boolean): void {
    const key = `${server}/${term}`;
    if (this.#leaderships.get(key) !== null) this.#leaderships.set(key, isTold ? null : server);
    this.#isLed.set(term, true);
  }
}

/** Whether this line would be judged by a printed log that its server may have replaced since. */
export function isLogInDoubt(seen: Seen, was: ServerView, { cells, isBehind }: SeenLog): boolean {
  const mayLag = seen.logMayLag !== undefined && (seen.logMayLag || isBehind);
  if (!mayLag || seen.log !== null) return false;
  const term = seen.term ?? was.term;
  // Within one term a leader replaces no entry, and a follower none up to an entry of that term.
  if (was.role === 'leader' && was.term === term) return false;
  if (seen.role === 'leader') return true;
  return (seen.commit ?? 0) > was.commit && cells.at(-1)?.term !== term;
}
