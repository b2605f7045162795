// The servers as the page draws them. A view is made anew only for the server that a step has touched,
// and what it holds is told to the judge of Figure 3's properties on the way.

import type { Raft } from '../../src/core/engine/raft/raft.ts';
import type { ProgressReport, RaftReport } from '../../src/core/engine/raft/report.ts';
import type { TraceState } from '../../src/core/engine/raft/trace.ts';
import { type Entry, type LogId, type NodeId, ORIGIN } from '../../src/core/engine/raft/types.ts';
import { RaftProperties } from '../../src/verify/check/raft-spec/properties.ts';
import type { Broken, Cell, PeerView, ServerView, Spell } from './frame.ts';
import { textOf } from './machine.ts';
import { type Server, TICK_MS } from './server.ts';

const SPELLS_MAX = 60;
const SPELLS_CUT = 2 * SPELLS_MAX;

interface Known {
  readonly server: Server;
  /** Where it stood after its last step. */
  state: TraceState | null;
  view: ServerView;
  /** The view is older than the server. */
  stale: boolean;
  starts: number;
  base: LogId;
  cells: readonly Cell[];
  /** The entries behind the cells, to find out from which one on they differ. */
  entries: readonly Entry[];
}

export class Views {
  readonly #properties: RaftProperties;
  readonly #known: readonly Known[];
  #views: readonly ServerView[] = [];
  #spells: Spell[] = [];
  #shownSpells: readonly Spell[] | null = null;

  constructor(servers: readonly Server[], tell: (broken: Broken) => void) {
    this.#properties = new RaftProperties(tell);
    const empty = { state: null, stale: true, starts: 0, base: ORIGIN, cells: [], entries: [] };
    this.#known = servers.map(server => ({ ...empty, server, view: blank(server.id) }));
    for (const known of this.#known) this.#look(known, 0);
  }

  /** Made when somebody looks: most steps of a run that is repeated are never seen. */
  servers(now: number): readonly ServerView[] {
    if (!this.#known.some(({ stale }) => stale)) return this.#views;
    for (const known of this.#known) {
      if (known.stale) known.view = viewOf(known, now);
      known.stale = false;
    }
    this.#views = this.#known.map(({ view }) => view);
    return this.#views;
  }

  get spells(): readonly Spell[] {
    this.#shownSpells ??= this.#spells.slice(-SPELLS_MAX);
    return this.#shownSpells;
  }

  /**
   * A step has touched this server. `state` is null when its core has not said where it stands, and says
   * nothing of a log that was compacted: `isAct`.
   */
  touched(id: NodeId, now: number, state: TraceState | null, isAct: boolean): void {
    const known = this.#known[id - 1];
    if (known === undefined) return;
    known.stale = true;
    // The core names the same state again as long as nothing in it changes.
    const isSame = state !== null && state === known.state && !isAct;
    known.state = state ?? known.state;
    if (!isSame) this.#look(known, now);
  }

  #look(known: Known, now: number): void {
    const { id, raft, starts } = known.server;
    if (raft === null) return this.#noteSpell(id, 'down', known.state?.term ?? 0, now);
    const report = raft.report();
    const { role, currentTerm, commitIndex } = report;
    const name = `S${id}`;
    if (known.starts !== starts) {
      if (known.starts > 0) this.#properties.restarts(name);
      [known.starts, known.base, known.entries, known.cells] = [starts, ORIGIN, [], []];
    }
    if (role === 'leader') this.#properties.leads(name, currentTerm);
    else this.#properties.follows(name, currentTerm);
    // After its role: a leader that steps down may have to give up entries in the same step.
    this.#readLog(known, raft, report, name);
    this.#properties.commits(name, commitIndex);
    this.#noteSpell(id, role, currentTerm, now);
  }

  /** Keeps the old cells up to the first entry that is another one. */
  #readLog(known: Known, raft: Raft, { compacted, last }: RaftReport, name: string): void {
    const gone = compacted.index - known.base.index;
    if (gone > 0) {
      this.#properties.restores(name, compacted.index);
      known.entries = known.entries.slice(gone);
      known.cells = known.cells.slice(gone);
      known.base = compacted;
    }
    const { entries } = known;
    const count = last.index - compacted.index;
    let same = Math.min(entries.length, count);
    while (same > 0 && raft.entryAt(compacted.index + same) !== entries[same - 1]) same -= 1;
    if (same === count && same === entries.length) return;
    const fresh: Entry[] = [];
    for (let i = same + 1; i <= count; i++) fresh.push(raft.entryAt(compacted.index + i)!);
    const added = fresh.map(cellOf);
    known.entries = [...entries.slice(0, same), ...fresh];
    known.cells = [...known.cells.slice(0, same), ...added];
    const seen = added.map(({ term, text, kind }) => ({ term, value: text || kind }));
    this.#properties.holds(name, compacted.index + same + 1, seen);
  }

  #noteSpell(node: NodeId, role: Spell['role'], term: number, from: number): void {
    const last = this.#spells.findLast(spell => spell.node === node);
    if (last?.role === role && last.term === term) return;
    this.#spells.push({ node, from, role, term });
    this.#shownSpells = null;
    if (this.#spells.length > SPELLS_CUT) this.#spells = this.#spells.slice(-SPELLS_MAX);
  }
}

const NOBODY = { voters: [], outgoing: [], learners: [], learnersNext: [] };

/** Of a server of which nothing is known. */
export function blank(id: NodeId): ServerView {
  const role = {
    up: false,
    role: 'follower',
    leader: 0,
    votes: [],
    timer: null,
    peers: [],
  } as const;
  const indexes = { term: 0, votedFor: 0, commit: 0, applied: 0, stable: 0, base: ORIGIN };
  return { id, ...role, ...indexes, cells: [], config: NOBODY, data: '', halted: null };
}

/** Of a server that is down: what its disk has confirmed. */
function downView({ server: { id, disk }, state, cells, base }: Known): ServerView {
  const { currentTerm: term, votedFor } = disk.hardState;
  const stable = Math.max(disk.snapshot.last.index, disk.entries.at(-1)?.index ?? 0);
  const kept = cells.filter(({ index }) => index <= stable);
  const commit = Math.min(state?.commitIndex ?? 0, stable);
  return { ...blank(id), term, votedFor, stable, commit, base, cells: kept };
}

function viewOf(known: Known, now: number): ServerView {
  const { server, cells } = known;
  const { id, raft, machine } = server;
  if (raft === null) return downView(known);
  const report = raft.report();
  return {
    id,
    up: true,
    role: report.role,
    term: report.currentTerm,
    votedFor: report.votedFor,
    leader: report.leader,
    votes: raft.election.votes,
    timer: timerOf(raft, now),
    commit: report.commitIndex,
    applied: report.appliedIndex,
    stable: report.stableIndex,
    base: report.compacted,
    cells,
    peers: report.progress.map(peerOf),
    config: report.config,
    data: machine.text,
    halted: server.halt?.kind ?? null,
  };
}

function peerOf({ id, nextIndex, matchIndex, state }: ProgressReport): PeerView {
  return { id, next: nextIndex, match: matchIndex, state };
}

/** In the time of the run; an election that is far away is none. */
function timerOf(raft: Raft, now: number): ServerView['timer'] {
  const { elapsedTicks, timeoutTicks } = raft.election;
  if (raft.isLeader || timeoutTicks > 1_000) return null;
  const from = now - elapsedTicks * TICK_MS;
  return { from, to: from + timeoutTicks * TICK_MS };
}

function cellOf({ index, term, kind, data, config }: Entry): Cell {
  const text = config === null ? textOf(data) : configText(config);
  return { index, term, kind, text };
}

function configText({ voters, outgoing, learners }: NonNullable<Entry['config']>): string {
  const names = (ids: readonly NodeId[]) => ids.join('');
  const before = outgoing.length === 0 ? '' : `${names(outgoing)}+`;
  return `{${before}${names(voters)}${learners.length === 0 ? '' : `(${names(learners)})`}}`;
}
