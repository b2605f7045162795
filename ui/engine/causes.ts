// A broken property is a consequence. This finds the earlier line at which a server broke a rule of Figure 2.

import type { Broken, ServerView } from './frame.ts';

export interface Misstep {
  readonly kind: 'votedTwice' | 'votedForStale' | 'committedOld' | 'committedAlone';
  readonly line: number;
  readonly step: number;
  readonly server: string;
  readonly term: number;
  /** The candidates that it voted for, or the index that it committed. */
  readonly about: readonly string[];
}

export interface Moment {
  readonly line: number;
  readonly step: number;
  readonly was: ServerView;
  readonly now: ServerView;
  readonly servers: readonly ServerView[];
  /** The candidate that the line itself names. */
  readonly vote: string | null;
  isLogTold(server: ServerView): boolean;
}

export class Causes {
  readonly #names: readonly string[];
  readonly #votes = new Map<string, string>();
  readonly #missteps: Misstep[] = [];
  /** Worth telling though nothing has come of it. */
  doubleVote: Misstep | null = null;

  constructor(names: readonly string[]) {
    this.#names = names;
  }

  /** Another cluster begins. */
  forget(): void {
    this.#votes.clear();
    this.#missteps.length = 0;
  }

  watch(moment: Moment): void {
    const { was, now, vote } = moment;
    // A candidate may have printed no line. 0 and -1 can stand for no vote.
    if (vote !== null && (now.votedFor !== 0 || /^S[1-9]$/.test(vote))) this.#voted(moment, vote);
    if (was.role === 'leader' && now.role === 'leader' && now.commit > was.commit) {
      this.#committed(moment);
    }
  }

  /** `term` is that of the server that has broken the property. */
  of({ property, server, message }: Broken, term: number): Misstep | null {
    const index = Number(/(?:without entry|at index) (\d+)/.exec(message)?.[1]);
    const vote = property === 'Election Safety' ? 'votedTwice' : 'votedForStale';
    const isVote = (one: Misstep): boolean =>
      one.kind === vote && one.term === term && one.about.includes(server);
    const isCommit = (one: Misstep): boolean =>
      one.kind.startsWith('committed') && Number(one.about[0]) >= index;
    return this.#missteps.find(isVote) ?? this.#missteps.find(isCommit) ?? null;
  }

  #voted(moment: Moment, name: string): void {
    const { now, servers, isLogTold } = moment;
    const first = this.#votes.get(`${now.id}/${now.term}`);
    if (first === name) return;
    this.#votes.set(`${now.id}/${now.term}`, name);
    const candidate = servers[now.votedFor - 1];
    if (first !== undefined) {
      const misstep = this.#note('votedTwice', moment, [first, name]);
      this.doubleVote ??= misstep;
    }
    if (candidate !== undefined && isLogTold(candidate) && isAhead(now, candidate))
      this.#note('votedForStale', moment, [name]);
  }

  #committed(moment: Moment): void {
    const { now, servers, isLogTold } = moment;
    const term = termAt(now, now.commit);
    if (term === undefined || !isLogTold(now)) return;
    const holders = servers.filter(one => !isLogTold(one) || termAt(one, now.commit) === term);
    const about = [String(now.commit)];
    if (term < now.term) this.#note('committedOld', moment, about);
    else if (2 * holders.length <= servers.length) this.#note('committedAlone', moment, about);
  }

  #note(kind: Misstep['kind'], { line, step, now }: Moment, about: readonly string[]): Misstep {
    const misstep = { kind, line, step, server: this.#names[now.id - 1]!, term: now.term, about };
    this.#missteps.push(misstep);
    return misstep;
  }
}

function termAt({ base, cells }: ServerView, index: number): number | undefined {
  return cells[index - base.index - 1]?.term;
}

/** More up to date (§5.4.1). */
function isAhead(a: ServerView, b: ServerView): boolean {
  const [mine, theirs] = [a.cells.at(-1) ?? a.base, b.cells.at(-1) ?? b.base];
  return mine.term === theirs.term ? mine.index > theirs.index : mine.term > theirs.term;
}
