// A broken property is a consequence. This finds the earlier line at which a server broke a rule of Figure 2.

import { commitMistake, isMoreUpToDate, Votes } from './figure-2.ts';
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
  #votes = new Votes();
  readonly #missteps: Misstep[] = [];
  /** The missteps that the lines show beyond doubt, of all clusters. */
  #proven: Misstep[] = [];
  #areLogsCurrent = true;

  constructor(names: readonly string[]) {
    this.#names = names;
  }

  /** The first misstep that the lines prove. It is reported even if no property is broken. */
  get harmless(): Misstep | null {
    return this.#proven[0] ?? null;
  }

  /** A change of a log was not printed. So no vote or commit, earlier or later, is proven wrong by the printed logs. */
  distrustLogs(): void {
    if (this.#areLogsCurrent) this.#proven = this.#proven.filter(one => one.kind === 'votedTwice');
    this.#areLogsCurrent = false;
  }

  /** Another cluster begins. */
  forget(): void {
    this.#votes = new Votes();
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
    if (this.#votes.of(now.id, now.term) === name) return;
    const first = this.#votes.cast(now.id, now.term, name);
    if (first !== null) this.#note('votedTwice', moment, [first, name]);
    const candidate = servers[now.votedFor - 1];
    if (candidate === undefined || !isLogTold(candidate)) return;
    if (!isMoreUpToDate(lastOf(now), lastOf(candidate))) return;
    // Otherwise the candidate's log may have changed since its request.
    const campaigns = candidate.role === 'candidate' && candidate.term === now.term;
    this.#note('votedForStale', moment, [name], campaigns && isLogTold(now));
  }

  #committed(moment: Moment): void {
    const { now, servers, isLogTold } = moment;
    const entryTerm = termAt(now, now.commit);
    if (entryTerm === undefined || !isLogTold(now)) return;
    const holds = (one: ServerView): boolean =>
      !isLogTold(one) || one.base.index >= now.commit || termAt(one, now.commit) === entryTerm;
    const holders = servers.filter(holds).length;
    const kind = commitMistake({
      leaderTerm: now.term,
      entryTerm,
      holders,
      servers: servers.length,
    });
    if (kind !== null) this.#note(kind, moment, [String(now.commit)]);
  }

  #note(kind: Misstep['kind'], moment: Moment, about: readonly string[], isSure = true): void {
    const { line, step, now } = moment;
    const misstep = { kind, line, step, server: this.#names[now.id - 1]!, term: now.term, about };
    this.#missteps.push(misstep);
    if (kind === 'votedTwice' || (isSure && this.#areLogsCurrent)) this.#proven.push(misstep);
  }
}

function termAt({ base, cells }: ServerView, index: number): number | undefined {
  return cells[index - base.index - 1]?.term;
}

function lastOf({ base, cells }: ServerView): ServerView['base'] {
  return cells.at(-1) ?? base;
}
