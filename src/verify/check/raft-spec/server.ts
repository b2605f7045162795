// The variables of one server in the specification: currentTerm, state, votedFor, log, commitIndex, votesGranted and
// matchIndex, plus the history needed to check messages that are sent later than they were created.

import {
  lastOf,
  type ServerId,
  type SpecConfig,
  SpecDisk,
  type SpecEntry,
  SpecLog,
  type SpecPlace,
  type SpecRecovered,
} from './log.ts';
import type { SpecRole, SpecState } from './types.ts';

/** A log index per server. */
export type Matches = Map<ServerId, number>;

const NOBODY: SpecConfig = { voters: [], outgoing: [], learners: [] };

const NONE: readonly string[] = [];

function nobody(): boolean {
  return false;
}

export interface Habits {
  /** Whether the server uses PreVote [prevote]. */
  readonly asks: boolean;
  /** Whether the server ignores vote requests while a leader's lease may depend on that [ignore]. */
  readonly waits: boolean;
}

/** The specification's state for one server. */
export class Server {
  role: SpecRole = 'follower';
  term = 0;
  votedFor: ServerId = 0;
  commitIndex = 0;
  log = new SpecLog(NOBODY);
  readonly disk = new SpecDisk();
  habits: Habits = { asks: true, waits: false };
  /** The servers that granted a vote or a pre-vote. */
  readonly granted = new Set<ServerId>();
  /** By candidate: the newest term for which this server would grant it a pre-vote [prevote]. */
  readonly promised = new Map<ServerId, number>();
  /** On a leader: each follower's matchIndex, from its AppendEntries replies. */
  readonly match: Matches = new Map();
  /** The same from replies that may be ignored as late: those to snapshots, and those of `removed` servers [ignore]. */
  readonly installed: Matches = new Map();
  /** On a leader: the servers that it has removed in this term, whether or not it has added them again. */
  readonly removed = new Set<ServerId>();
  /** The last index of the newest snapshot received. A complete file found at restart proves that commit [snapshot]. */
  offered = 0;
  /** The term in which the log was last matched against the leader's, and the index up to which it matched. */
  agreedTerm = 0;
  agreedIndex = 0;
  /** By term: the votes granted, and for each campaign its last log position and the write that makes it durable. */
  readonly votes = new Map<number, ServerId>();
  readonly campaigns = new Map<number, { readonly last: SpecPlace; readonly write: number }>();
  readonly id: ServerId;

  constructor(id: ServerId) {
    this.id = id;
  }

  /** Restarts the server, discarding everything that is not on disk. */
  restart({ entries, snapshot }: SpecRecovered): void {
    const { disk } = this;
    // Swap in the recovered entry objects, which are equal, so that later comparisons succeed by identity.
    const first = disk.log.length - entries.length;
    for (let i = 0; i < entries.length; i++) disk.log[first + i] = entries[i]!;
    this.log = new SpecLog(snapshot.config);
    for (const entry of disk.log) this.log.push(entry);
    this.role = 'follower';
    this.term = disk.term;
    this.votedFor = disk.votedFor;
    this.commitIndex = 0;
    this.agreedIndex = 0;
    this.granted.clear();
    this.forgetMatches();
  }

  /** The highest index that a leader may consider durable on another server. */
  matchOf(server: ServerId): number {
    const installed = this.installed.size === 0 ? 0 : (this.installed.get(server) ?? 0);
    return Math.max(this.match.get(server) ?? 0, installed);
  }

  forgetMatches(but: (server: ServerId) => boolean = nobody): void {
    for (const map of [this.match, this.installed]) {
      for (const server of map.keys()) if (!but(server)) map.delete(server);
    }
  }

  /** Writes the entry at `index`, after truncating the log from that index on. */
  put(index: number, entry: SpecEntry): void {
    if (index <= this.log.lastIndex) {
      this.log.cut(index - 1);
      this.disk.forget(index - 1);
    }
    this.log.push(entry);
  }
}

export class Servers {
  readonly #servers = new Map<ServerId, Server>();

  get(id: ServerId): Server {
    let server = this.#servers.get(id);
    if (server === undefined) {
      server = new Server(id);
      this.#servers.set(id, server);
    }
    return server;
  }

  /** A server that is down counts with the log that it had, which its disk may still hold. */
  get areEmpty(): boolean {
    return [...this.#servers.values()].every(({ log }) => log.lastIndex === 0);
  }

  /** Drops the entries after `last` from the disk. With null, drops everything, including the term and votes. */
  lose(id: ServerId, last: number | null): void {
    if (last === null) this.#servers.delete(id);
    else this.get(id).disk.lose(last);
  }
}

export function isUpToDate(last: SpecPlace, log: SpecLog): boolean {
  if (last.term !== log.lastTerm) return last.term > log.lastTerm;
  return last.index >= log.lastIndex;
}

/** Whether a leader may change the configuration: the previous change and an entry of its own term are committed. */
export function mayChange(s: Server): boolean {
  return s.log.configIndex <= s.commitIndex && s.log.termAt(s.commitIndex) === s.term;
}

/** Describes how a server's reported state differs from the specification's. */
export function differences(s: Server, now: SpecState): readonly string[] {
  if (matchesState(s, now)) return NONE;
  const { role, term, votedFor, log, commitIndex } = s;
  const found: string[] = [];
  if (now.role !== role) found.push(`is a ${now.role} instead of a ${role}`);
  if (now.term !== term) found.push(`is in term ${now.term} instead of ${term}`);
  if (now.votedFor !== votedFor) found.push(`has voted for ${now.votedFor} instead of ${votedFor}`);
  if (now.last.index !== log.lastIndex || now.last.term !== log.lastTerm) {
    const own = place({ term: log.lastTerm, index: log.lastIndex });
    found.push(`has a log up to ${place(now.last)} instead of ${own}`);
  }
  if (now.commitIndex !== commitIndex) {
    found.push(`commits ${now.commitIndex} instead of ${commitIndex}`);
  }
  return found;
}

function matchesState({ role, term, votedFor, log, commitIndex }: Server, now: SpecState): boolean {
  const { last } = now;
  const isSameLog = last.index === log.lastIndex && last.term === log.lastTerm;
  const isSameTerm = now.term === term && now.votedFor === votedFor;
  return isSameLog && isSameTerm && now.role === role && now.commitIndex === commitIndex;
}

/** Describes a recovered state for a message. */
export function describe(found: SpecRecovered): string {
  const { currentTerm, votedFor } = found.hardState;
  return `a log up to ${place(lastOf(found))}, term ${currentTerm}, vote ${votedFor}`;
}

export function place({ index, term }: SpecPlace): string {
  return `${index}/${term}`;
}
