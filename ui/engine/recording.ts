// A run that happened elsewhere, to walk through like one of our own: nothing can be done in it, and the
// properties of Figure 3 are judged by what was seen.

import type { TraceState } from '../../src/core/engine/raft/trace.ts';
import { RaftProperties } from '../../src/verify/check/raft-spec/properties.ts';
import { Causes, type Misstep } from './causes.ts';
import { Coverage, isLogInDoubt, type Uncovered } from './coverage.ts';
import type {
  Broken,
  Cell,
  Flight,
  Frame,
  NamedEntries,
  ServerView,
  Size,
  Spell,
  Step,
} from './frame.ts';
import type { Shown } from './player.ts';
import { USUAL } from './run.ts';
import type { Received, Seen } from './seen.ts';
import { type LogPart, SeenLog } from './seen-log.ts';
import { isAtLeast } from './size.ts';
import { blank } from './views.ts';

/** Each step takes memory, and nobody reads more than this many. */
export const STEPS_MAX = 100_000;

const STEPS_SHOWN = 60;
const SPELLS_SHOWN = 60;
const TRAILS_SHOWN = 100;
/** No message takes longer. What is older than this is not looked through for those under way. */
const UNDER_WAY_STEPS = 300;

export interface Finding extends Uncovered {
  readonly servers: number;
  readonly steps: number;
  /** The first line at which a property is broken. */
  readonly broken: { readonly line: number; readonly step: number; readonly text: string } | null;
  /** The broken rule that led there. Where no property is broken: the first broken rule that did no harm. */
  readonly cause: Misstep | null;
}

export class Recording {
  readonly #names: string[];
  readonly #steps: Step[] = [];
  /** All servers after each step. */
  readonly #states: (readonly ServerView[])[];
  readonly #spells: Spell[] = [];
  /** The message that each step received, by its place. */
  readonly #flights: (Flight | null)[] = [];
  /** The links that are cut after each step. */
  readonly #cuts: (readonly string[])[] = [[]];
  /** The whole log of each server as it is at the last step. */
  #logs: readonly SeenLog[];
  #properties: RaftProperties;
  #broken: Broken[] = [];
  /** What is added to the times of the log, which may begin anew with each cluster in it. */
  #shiftMs = 0;
  readonly #coverage = new Coverage();
  readonly #causes: Causes;
  readonly #indexes: readonly number[];
  readonly finding: Finding;
  #n = 0;

  /**
   * `verdict`: what somebody who knew more than the log tells has found broken after its last step.
   * `indexes`: the log indexes that the verdict names.
   */
  constructor(
    seen: readonly Seen[],
    verdict: string | null = null,
    indexes: readonly number[] = [],
  ) {
    this.#indexes = indexes;
    const names = seen.flatMap(({ server, others }) => [server, ...(others?.keys() ?? [])]);
    this.#names = [...new Set(names)].sort(byNumber);
    this.#causes = new Causes(this.#names);
    this.#states = [this.#names.map((_, i) => ({ ...blank(i + 1), up: true }))];
    this.#logs = this.#names.map(() => new SeenLog());
    this.#properties = this.#judge();
    let first: Finding['broken'] = null;
    let cause: Misstep | null = null;
    for (const what of seen) {
      this.#add(what);
      const {
        broken: [broken],
        now,
      } = this.#steps.at(-1)!;
      if (broken === undefined || first !== null) continue;
      first = { line: what.line, step: this.#steps.length, text: broken.message };
      cause = this.#causes.of(broken, now!.term);
    }
    if (verdict !== null) {
      first ??= { line: seen.at(-1)?.line ?? 0, step: seen.length, text: verdict };
    }
    const servers = this.#names.length;
    const steps = seen.length;
    if (first === null) cause = this.#causes.harmless;
    this.finding = { servers, steps, broken: first, cause, ...this.#coverage.gaps };
  }

  get shown(): Shown {
    const length = this.#steps.length;
    const first = this.finding.broken?.step ?? null;
    return {
      frame: this.#frame(),
      steps: this.#steps.slice(Math.max(0, this.#n - STEPS_SHOWN), this.#n),
      length,
      stops: [0],
      branch: 0,
      branches: [],
      run: { settings: { ...USUAL, names: this.#names }, acts: [] },
      broken: first !== null && first <= this.#n ? first : null,
      isOwn: false,
      isRecording: true,
      ended: this.#n === length,
    };
  }

  /** The last step up to this time. */
  stepAt(ms: number): number {
    return this.#steps.findLastIndex(({ at }) => at <= ms) + 1;
  }

  go(n: number): Shown {
    this.#n = Math.min(Math.max(0, n), this.#steps.length);
    return this.shown;
  }

  forward(size: Size): Shown {
    const at = this.#steps.findIndex((step, i) => i >= this.#n && isAtLeast(step, size));
    return this.go(at === -1 ? this.#steps.length : at + 1);
  }

  back(size: Size): Shown {
    let n = this.#n - 1;
    while (n > 0 && !isAtLeast(this.#steps[n - 1]!, size)) n -= 1;
    return this.go(n);
  }

  #frame(): Frame {
    const { at = 0, hash = 0 } = this.#steps[this.#n - 1] ?? {};
    const past = this.#spells.filter(({ from }) => from <= at);
    const arrived = this.#flights.slice(Math.max(0, this.#n - TRAILS_SHOWN), this.#n);
    const later = this.#flights.slice(this.#n, this.#n + UNDER_WAY_STEPS);
    return {
      n: this.#n,
      at,
      hash,
      servers: this.#states[this.#n]!,
      flights: later.filter(flight => flight !== null).filter(({ sentAt }) => sentAt < at),
      trails: arrived.filter(flight => flight !== null),
      cuts: this.#cuts[this.#n]!,
      requests: [],
      spells: past.slice(-SPELLS_SHOWN),
      ...(this.#n === this.#steps.length && this.#indexes.length > 0 && { named: this.#named() }),
    };
  }

  #named(): NamedEntries {
    const indexes = this.#indexes;
    return { indexes, cells: this.#logs.map(log => indexes.map(index => log.cells[index - 1])) };
  }

  #judge(): RaftProperties {
    return new RaftProperties(found => this.#broken.push(found));
  }

  #timeOf({ at }: Seen): number {
    const last = this.#steps.at(-1)?.at ?? 0;
    // Servers that run at the same time may write their lines in another order.
    return at === null ? last + LINE_MS : Math.max(last, at + this.#shiftMs);
  }

  /** All servers forget everything. */
  #beginAnew(seen: Seen): readonly ServerView[] {
    const last = this.#steps.at(-1)?.at ?? 0;
    this.#shiftMs = Math.max(0, last + LINE_MS - (seen.at ?? last));
    this.#logs = this.#names.map(() => new SeenLog());
    this.#properties = this.#judge();
    this.#causes.forget();
    this.#coverage.endCluster();
    const fresh = this.#states[0]!;
    for (const { id: node } of fresh) {
      this.#spells.push({ node, from: last, role: 'follower', term: 0 });
    }
    return fresh;
  }

  /** A server that was down is a follower when it comes back. */
  #withOthers(servers: readonly ServerView[], { others }: Seen): readonly ServerView[] {
    if (others === undefined || others.size === 0) return servers;
    const from = this.#steps.at(-1)?.at ?? 0;
    return servers.map(server => {
      const up = others.get(this.#names[server.id - 1]!);
      if (up === undefined) return server;
      this.#spells.push({
        node: server.id,
        from,
        role: up ? 'follower' : 'down',
        term: server.term,
      });
      return { ...server, up, role: 'follower' };
    });
  }

  /** Returns the server as the line leaves it. */
  #take(told: Seen, was: ServerView): ServerView {
    const log = this.#logs[was.id - 1]!;
    const seen = isLogInDoubt(told, was, log) ? { ...told, isCut: true } : told;
    const kept = (seen.term ?? was.term) === was.term ? was.votedFor : 0;
    const vote = seen.vote === null ? kept : this.#names.indexOf(seen.vote) + 1;
    // An empty log is none that a trace has to tell of.
    log.isTold = (log.isTold || seen.hasRestarted) && !seen.isCut;
    const isNew = !log.isTold;
    const now = change(was, seen, vote, seen.log === null ? was : log.change(seen.log));
    log.isBehind ||= seen.log === null && now.commit > Math.max(was.commit, log.cells.length);
    this.#broken = [];
    this.#coverage.watch(seen.server, now, log);
    judge(this.#properties, seen, { log, isNew }, was, now);
    return log.isTold === (now.isLogUnknown !== true) ? now : { ...now, isLogUnknown: !log.isTold };
  }

  #add(seen: Seen): void {
    const before = this.#withOthers(
      seen.isAnew ? this.#beginAnew(seen) : this.#states.at(-1)!,
      seen,
    );
    const place = this.#names.indexOf(seen.server);
    const was = before[place]!;
    const now = this.#take(seen, was);
    const servers = before.with(place, now);
    this.#states.push(servers);
    const n = this.#steps.length + 1;
    const vote = seen.isTermUnsure === false ? seen.vote : null;
    const isLogTold = ({ id }: ServerView): boolean => this.#logs[id - 1]!.isTold;
    // A trace may have members that do not vote, so only a text log is judged by its majorities.
    if (seen.logMayLag !== false || this.#logs[place]!.isBehind) this.#causes.distrustLogs();
    this.#causes.watch({ line: seen.line, step: n, was, now, servers, vote, isLogTold });
    const idOf = (name: string): number => this.#names.indexOf(name) + 1;
    this.#cuts.push(seen.cuts?.map(link => link.map(idOf).join('>')) ?? this.#cuts.at(-1)!);
    const at = this.#timeOf(seen);
    const hash = hashOf(this.#steps.at(-1)?.hash ?? 0, seen.text);
    const role = now.up ? now.role : ('down' as const);
    const term = now.term;
    if (was.role !== now.role || was.term !== term || was.up !== now.up || n === 1) {
      this.#spells.push({ node: place + 1, from: at, role, term });
    }
    this.#flights.push(seen.message === null ? null : this.#flightOf(seen.message, n, at, now));
    this.#steps.push({
      n,
      at,
      node: place + 1,
      cause: { kind: 'line', line: seen.line, text: seen.text },
      rules: [],
      was: stateOf(was),
      now: stateOf(now),
      size: 'turn',
      failure: null,
      hash,
      broken: this.#broken,
    });
  }

  /** A trace says nothing of the contents of a message. A recording of the lab has its answer and its number of entries. */
  #flightOf(
    { from, sentAt, kind, granted = VERDICTS[kind] ?? null, entries = 0 }: Received,
    id: number,
    arrivesAt: number,
    to: ServerView,
  ): Flight {
    const facts = entries === 0 ? [] : [['count', String(entries)] as const];
    const common = { id, kind, granted, facts, term: to.term, lost: false, arrivesAt };
    const left = sentAt + this.#shiftMs;
    return { ...common, from: this.#names.indexOf(from) + 1, to: to.id, sentAt: left };
  }
}

/** Between two lines that tell no time. */
const LINE_MS = 10;

/** FNV-1a: a link to another log, or to a run that another version plays otherwise, must not pass for the same. */
function hashOf(before: number, text: string): number {
  let hash = before ^ 0x811c9dc5;
  for (let i = 0; i < text.length; i++) hash = Math.imul(hash ^ text.charCodeAt(i), 0x01000193);
  return hash;
}

const VERDICTS: Partial<Record<Flight['kind'], boolean>> = {
  appendAccepted: true,
  appendRejected: false,
};

function byNumber(a: string, b: string): number {
  return a.localeCompare(b, 'en', { numeric: true });
}

function change(was: ServerView, seen: Seen, votedFor: number, log: LogPart): ServerView {
  const { base, cells } = log;
  const term = seen.term ?? was.term;
  // Nobody leads another term, or after a crash, without an election.
  const stays = was.up && (was.role !== 'leader' || term === was.term);
  const before = stays || seen.role === 'down' ? was.role : 'follower';
  const role = seen.role === 'down' || seen.role === null ? before : seen.role;
  const commit = seen.commit ?? was.commit;
  return {
    ...was,
    up: seen.role !== 'down',
    role,
    votedFor,
    base,
    cells,
    commit,
    term,
    applied: seen.applied ?? was.applied,
    stable: base.index + cells.length,
  };
}

/**
 * In the order in which a step may change them: a former leader may give up entries, and a new leader has
 * them.
 */
function judge(
  properties: RaftProperties,
  seen: Seen,
  { log, isNew }: { readonly log: SeenLog; readonly isNew: boolean },
  was: ServerView,
  now: ServerView,
): void {
  const { server } = seen;
  if (seen.hasRestarted || seen.role === 'down') {
    properties.restarts(server);
    const all = log.isTold ? log.cells.map(seenEntry) : [];
    if (all.length > 0) properties.holds(server, 1, all);
  }
  const leads = now.up && now.role === 'leader';
  const goesOn = leads && was.up && was.role === 'leader' && was.term === now.term;
  // A log that is told for the first time replaces nothing, and shows whether its server may lead.
  if (!goesOn || (isNew && log.isTold)) properties.follows(server, now.term);
  // A whole log that is told again and again replaces nothing.
  if (seen.log !== null && !seen.hasRestarted) {
    properties.becomes(server, seen.log.from, seen.log.cells.map(seenEntry));
  }
  // Of a log that nobody has told the best is believed.
  if (seen.isCut || (!log.isTold && !goesOn)) {
    properties.restarts(server);
    properties.restores(server, Number.POSITIVE_INFINITY);
  }
  // A leader of an unknown term is shown, but would be accused of a term that it may not lead.
  if (leads && seen.isTermUnsure !== true) properties.leads(server, now.term);
  properties.commits(server, now.commit);
}

function seenEntry({ term, text }: Cell) {
  return { term, value: text };
}

function stateOf(view: ServerView): TraceState {
  const { role, term, votedFor, leader, commit, applied, stable, base, cells } = view;
  const last = { index: base.index + cells.length, term: (cells.at(-1) ?? base).term };
  const indexes = { commitIndex: commit, appliedIndex: applied, stableIndex: stable };
  return { role, term, votedFor, leader, ...indexes, last };
}
