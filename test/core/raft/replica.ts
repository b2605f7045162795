// One replica of the core, whose peers the test plays. It can get any message at any time, which a whole cluster makes
// hard to arrange. Unless a test says otherwise, it is node 1 of three, has committed one entry of term 1, and times out
// after ten ticks.

import assert from 'node:assert/strict';
import {
  type CommitLimit,
  DEFAULTS,
  type RaftConfig,
} from '../../../src/core/engine/raft/config.ts';
import type { Input, Ready } from '../../../src/core/engine/raft/io.ts';
import type { Message } from '../../../src/core/engine/raft/messages.ts';
import { Raft } from '../../../src/core/engine/raft/raft.ts';
import {
  type ConfigChange,
  type Configuration,
  type Entry,
  NO_DATA,
  type SnapshotMeta,
} from '../../../src/core/engine/raft/types.ts';
import { logOf, voters } from '../../support/core-cluster.ts';

export const FIVE = voters(1, 2, 3, 4, 5);

export interface Options extends Partial<RaftConfig>, CommitLimit {
  config?: Configuration;
  entries?: Entry[];
  snapshot?: SnapshotMeta;
  term?: number;
  commit?: number;
  applied?: number;
}

type Kind = Message['kind'];
type Of<K> = Extract<Message, { kind: K }>;
/** The Readys that follow from some inputs, as one. `sent` has both kinds of messages. */
type Effects = Ready & { sent: Message[] };

export const at = (index: number, term: number) => ({ index, term });
export const metaAt = (index: number, term = 1, config = voters(1, 2, 3)): SnapshotMeta => ({
  last: at(index, term),
  config,
  configIndex: 0,
});
/** A log of one term. */
export const logOfLength = (length: number) => logOf(...Array<number>(length).fill(1));
/** The options of a replica that has its log up to index 5, but has lost its state machine. */
export const STATE_LOST: Options = { snapshot: metaAt(5), entries: [], applied: 0 };

export class Replica {
  readonly raft: Raft;
  /** While this is set, only persist() ends a write. */
  isDiskSlow = false;
  /** The newest round that it has sent. */
  round = 0;
  readonly #writes: number[] = [];
  #readys = 0;

  constructor({
    config,
    entries = logOf(1),
    snapshot = metaAt(0, 0, config),
    term,
    commit = 1,
    applied,
    ...settings
  }: Options = {}) {
    const currentTerm = term ?? (entries.at(-1) ?? snapshot.last).term;
    const state = {
      hardState: { currentTerm, votedFor: 0, commitIndex: commit },
      snapshot,
      entries,
    };
    this.raft = new Raft(
      { ...DEFAULTS, id: 1, random: () => 0, ...settings },
      state,
      applied ?? snapshot.last.index,
    );
    this.do();
  }

  get state() {
    return this.raft.report();
  }

  progress(id: number) {
    return this.state.progress.find(one => one.id === id)!;
  }

  /** Steps the inputs in one turn. */
  do(...inputs: Input[]): Effects {
    for (const input of inputs) this.raft.step(input);
    const readys: Ready[] = [];
    for (let ready = this.#next(); ready !== null; ready = this.#next()) readys.push(ready);
    const all: Record<string, unknown> = {
      sent: readys.flatMap(one => [...one.messages, ...one.afterPersist]),
    };
    for (const list of LISTS) all[list] = readys.flatMap<unknown>(one => one[list]);
    for (const name of ['hardState', 'snapshot', 'halt'] as const)
      all[name] = readys.findLast(one => one[name])?.[name] ?? null;
    return all as unknown as Effects;
  }

  /** The fields default to those of a message that fits the replica's term, round and log. */
  message<K extends Kind>(kind: K, from: number, fields: Partial<Of<K>> = {}): Input {
    const { id: to, currentTerm: term, last } = this.state;
    const { round } = this;
    const usual: Partial<Record<Kind, object>> = {
      voteRequest: { preVote: false, transfer: false, last },
      voteReply: { preVote: false, granted: true },
      append: { prev: last, entries: [], leaderCommit: 0, acknowledged: 0, round: 7 },
      appendAccepted: { match: last.index, round },
      appendRejected: { rejected: last.index, hint: at(1, 0), round },
      snapshot: { meta: metaAt(9), offset: 0, data: new Uint8Array(4), done: false, round: 7 },
      snapshotReply: { round: 0 },
    };
    return {
      kind: 'receive',
      message: { kind, from, to, term, ...usual[kind], ...fields } as Message,
    };
  }

  hear<K extends Kind>(kind: K, from: number, fields: Partial<Of<K>> = {}): Effects {
    return this.do(this.message(kind, from, fields));
  }

  /** These followers acknowledge the whole log. */
  acks(...ids: number[]): Effects {
    return this.do(...ids.map(id => this.message('appendAccepted', id)));
  }

  /** Returns the effects of the last tick. The followers `answering` acknowledge after each one. */
  tick(count = 1, ...answering: number[]): Effects {
    if (count > 1) this.tick(count - 1, ...answering);
    const effects = this.do({ kind: 'tick' });
    this.acks(...answering);
    return effects;
  }

  /** The number of ticks up to the first that has this effect; Infinity beyond 60. */
  ticksUntil(holds: (effects: Effects) => boolean, ...answering: number[]): number {
    for (let ticks = 1; ticks <= 60; ticks++) if (holds(this.tick(1, ...answering))) return ticks;
    return Infinity;
  }

  ticksUntilCampaign(): number {
    return this.ticksUntil(({ sent }) => sent.some(({ kind }) => kind === 'voteRequest'));
  }

  /** Proposes commands of these sizes. */
  propose(...sizes: number[]): Effects {
    return this.do({ kind: 'propose', batch: 7, proposals: sizes.map(command) });
  }

  /** Takes changes such as `addVoter 4, remove 2`. */
  change(text: string, more = {}): Effects {
    return this.do({ kind: 'changeMembership', ...changeOf(text), ...more });
  }

  read(read = 7): Effects {
    return this.do({ kind: 'readIndex', read });
  }

  /** Ends the oldest write. */
  persist(): Effects {
    return this.do({ kind: 'persisted', ready: this.#writes.shift()! });
  }

  /** Wins the next term. No follower has answered an append yet. */
  elect(): Effects {
    const { id, config, currentTerm } = this.state;
    const peers = [...config.voters, ...config.outgoing].filter(peer => peer !== id);
    const grants = (preVote: boolean) =>
      peers.map(peer => this.message('voteReply', peer, { preVote, term: currentTerm + 1 }));
    this.ticksUntilCampaign();
    this.do(...grants(true));
    const effects = this.do(...grants(false));
    assert.ok(this.raft.isLeader);
    return effects;
  }

  #next(): Ready | null {
    const { hasReady } = this.raft;
    const ready = this.raft.ready();
    assert.equal(hasReady, ready !== null, 'hasReady says whether there is a Ready');
    if (ready === null) return null;
    const { number, hardState, snapshot, entries, committed, mustPersist } = ready;
    assert.equal(number, ++this.#readys);
    assert.equal(
      mustPersist,
      Boolean(hardState ?? snapshot ?? entries[0]),
      'only a Ready that writes costs a sync',
    );
    for (const m of ready.messages) if (m.kind === 'append') this.round = m.round;
    if (mustPersist && this.isDiskSlow) this.#writes.push(number);
    else if (mustPersist) this.raft.step({ kind: 'persisted', ready: number });
    const applied = committed.at(-1) ?? snapshot?.last;
    if (applied) this.raft.step({ kind: 'applied', index: applied.index });
    return ready;
  }
}

const LISTS = [
  'messages',
  'afterPersist',
  'entries',
  'committed',
  'receipts',
  'reads',
  'snapshotReads',
  'snapshotWrites',
] as const;

export function command(bytes: number) {
  return { kind: 'command', data: new Uint8Array(bytes), session: 0, sequence: 0 } as const;
}

export function changeOf(text: string) {
  const words = text === '' ? [] : text.split(', ').map(one => one.split(' '));
  const changes = words.map(([kind, node]) => ({ kind, node: Number(node) }) as ConfigChange);
  return { batch: 7, changes, data: NO_DATA, expectedConfigIndex: -1 };
}

/** Has just heard node 2, its leader. */
export function follower(options?: Options): Replica {
  const r = new Replica(options);
  r.hear('append', 2);
  return r;
}

export function newLeader(options?: Options): Replica {
  const r = new Replica(options);
  r.elect();
  return r;
}

/** All its followers have the no-op, which by default is entry 2 of term 2. */
export function leader(options?: Options): Replica {
  const r = newLeader(options);
  r.acks(...r.state.progress.map(({ id }) => id));
  return r;
}
