// What the page draws: plain data that crosses from the worker. Frames share what has not changed.

import type { Halt } from '../../src/core/engine/raft/io.ts';
import type { Message } from '../../src/core/engine/raft/messages.ts';
import type { ProgressState, RoleName } from '../../src/core/engine/raft/report.ts';
import type { Citation, TraceState } from '../../src/core/engine/raft/trace.ts';
import type {
  Configuration,
  EntryKind,
  LogId,
  LogIndex,
  NodeId,
} from '../../src/core/engine/raft/types.ts';
import type { RaftProperty } from '../../src/verify/check/raft-spec/properties.ts';
import type { Act } from './run.ts';

export interface Cell {
  readonly index: LogIndex;
  readonly term: number;
  readonly kind: EntryKind;
  readonly text: string;
}

export interface PeerView {
  readonly id: NodeId;
  readonly next: LogIndex;
  readonly match: LogIndex;
  readonly state: ProgressState;
}

export interface ServerView {
  readonly id: NodeId;
  readonly up: boolean;
  readonly role: RoleName;
  readonly term: number;
  readonly votedFor: NodeId;
  readonly leader: NodeId;
  readonly votes: readonly NodeId[];
  /** When the election timer was set and when it runs out; null for a leader, or without timers. */
  readonly timer: { readonly from: number; readonly to: number } | null;
  readonly commit: LogIndex;
  readonly applied: LogIndex;
  readonly stable: LogIndex;
  /** The last entry that only the snapshot holds. */
  readonly base: LogId;
  readonly cells: readonly Cell[];
  /** In a log of another Raft: no line tells what its log holds now. */
  readonly isLogUnknown?: boolean;
  readonly peers: readonly PeerView[];
  readonly config: Configuration;
  /** The state machine, `x=1 y=2`. */
  readonly data: string;
  /** The proof of lost data at which it has stopped for good; null for a server in good order. */
  readonly halted: Halt['kind'] | null;
}

export interface Flight {
  readonly id: number;
  readonly from: NodeId;
  readonly to: NodeId;
  readonly kind: Message['kind'];
  readonly term: number;
  /** Yes or no, of answers that say so. */
  readonly granted: boolean | null;
  /** What else the message says, by the paper's names. */
  readonly facts: readonly (readonly [name: string, value: string])[];
  readonly sentAt: number;
  readonly arrivesAt: number;
  /** The link was cut when it was sent, or somebody took it away. */
  readonly lost: boolean;
}

export interface RequestView {
  readonly id: number;
  readonly client: string;
  readonly at: NodeId;
  readonly text: string;
  readonly state: 'waiting' | 'done' | 'refused' | 'lost' | 'unknown';
  readonly answer: string;
}

export type Cause =
  | { readonly kind: 'begin' }
  | { readonly kind: 'timer' }
  | { readonly kind: 'disk' }
  | { readonly kind: 'message'; readonly flight: Flight }
  | { readonly kind: 'act'; readonly act: Act }
  /** Of a log file: its text is all that is known. */
  | { readonly kind: 'line'; readonly line: number; readonly text: string };

/** How much a step matters; each size of step goes on to the next one that is at least as large. */
export type Size = 'event' | 'message' | 'turn';

/** Figure 3, what it rests on, and what clients expect beyond it. */
export type Property = RaftProperty | 'True Acknowledgements' | 'Linearizable Reads' | 'Progress';

export interface Broken {
  readonly property: Property;
  readonly server: string;
  readonly message: string;
}

export interface Step {
  readonly n: number;
  readonly at: number;
  /** The server that it happened to; 0 for none. */
  readonly node: NodeId;
  readonly cause: Cause;
  readonly rules: readonly Citation[];
  readonly was: TraceState | null;
  readonly now: TraceState | null;
  readonly size: Size;
  readonly broken: readonly Broken[];
  /** What the server has found wrong with itself, and stopped for. */
  readonly failure: string | null;
  /** Equal for equal runs, and different as soon as anything differs. */
  readonly hash: number;
}

/** For how long a server was what it was. */
export interface Spell {
  readonly node: NodeId;
  readonly from: number;
  readonly role: RoleName | 'down';
  readonly term: number;
}

export interface Frame {
  readonly n: number;
  readonly at: number;
  readonly hash: number;
  readonly servers: readonly ServerView[];
  readonly flights: readonly Flight[];
  /** The last messages that are under way no more. */
  readonly trails: readonly Flight[];
  readonly spells: readonly Spell[];
  /** Links that lose everything, `1>2`. */
  readonly cuts: readonly string[];
  readonly requests: readonly RequestView[];
  readonly named?: NamedEntries;
}

/** The entries that the verdict on a recording names. They may be older than the cells of a `ServerView`. */
export interface NamedEntries {
  readonly indexes: readonly number[];
  /** For each server, its cell at each of the indexes. */
  readonly cells: readonly (readonly (Cell | undefined)[])[];
}
