// Tracing: one typed event per step, with the input, the rules applied, and the state before and after. The playground
// draws the events, a live node keeps the latest, and the simulator checks them. Without a listener, tracing costs one
// comparison per rule.

import type { Halt } from './io.ts';
import type { Message } from './messages.ts';
import type { RoleName } from './report.ts';
import type { LogId, LogIndex, NodeId, Term } from './types.ts';

/**
 * The version of the trace format. It rises when a field changes its meaning, and readers refuse a version that they don't
 * know.
 */
export const TRACE_VERSION = 1;

/**
 * The id of a rule that a trace cites: its place in Figure 2 or Figure 13 of the paper, or else a section of the
 * dissertation. docs/internals/figure-2.md lists each with its function and its test.
 */
export type Rule =
  | 'AE1'
  | 'AE2'
  | 'AE3'
  | 'AE4'
  | 'AE5'
  | 'RV1'
  | 'RV2'
  | 'All1'
  | 'All2'
  | 'Fol1'
  | 'Fol2'
  | 'Cand1'
  | 'Cand2'
  | 'Cand3'
  | 'Cand4'
  | 'Lead1'
  | 'Lead2'
  | 'Lead3'
  | 'Lead4'
  | 'IS1'
  | 'IS2'
  | 'IS3'
  | 'IS4'
  | 'IS5'
  | 'IS6'
  | 'IS7'
  | 'IS8'
  | '§3.4'
  | '§3.8'
  | '§3.10'
  | '§4.1'
  | '§4.2.1'
  | '§4.2.2'
  | '§4.2.3'
  | '§4.3'
  | '§6.2'
  | '§6.4'
  | '§6.4.1'
  | '§9.6'
  | '§10.2';

/** The part of the state that a step may change, small enough to keep thousands in a ring buffer. */
export interface TraceState {
  readonly role: RoleName;
  readonly term: Term;
  readonly votedFor: NodeId;
  readonly leader: NodeId;
  readonly commitIndex: LogIndex;
  readonly stableIndex: LogIndex;
  readonly appliedIndex: LogIndex;
  readonly last: LogId;
}

export interface Citation {
  readonly rule: Rule;
  /** What the rule did, or why it refused, in words; may be empty. */
  readonly note: string;
}

export interface TraceEvent {
  readonly version: typeof TRACE_VERSION;
  readonly node: NodeId;
  /** 1, 2, 3, ... since this replica started. */
  readonly step: number;
  /** The input's kind; for a message `receive append` and the like. */
  readonly input: string;
  /** The sender of the message, or NO_NODE. */
  readonly from: NodeId;
  readonly rules: readonly Citation[];
  /** Set if this step found that the replica must stop; otherwise null. */
  readonly halt: Halt | null;
  readonly was: TraceState;
  readonly now: TraceState;
}

export type TraceListener = (event: TraceEvent) => void;

/** The trace name of each message kind, precomputed because building the string would cost as much as the step. */
export const RECEIVED: Readonly<Record<Message['kind'], string>> = {
  voteRequest: 'receive voteRequest',
  voteReply: 'receive voteReply',
  append: 'receive append',
  appendAccepted: 'receive appendAccepted',
  appendRejected: 'receive appendRejected',
  snapshot: 'receive snapshot',
  snapshotReply: 'receive snapshotReply',
  timeoutNow: 'receive timeoutNow',
  forward: 'receive forward',
  forwardReceipt: 'receive forwardReceipt',
  forwardChange: 'receive forwardChange',
  readIndex: 'receive readIndex',
  readIndexReply: 'receive readIndexReply',
};
