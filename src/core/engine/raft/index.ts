/**
 * Public entry `kontiki/raft`: the core for those who bring their own driver.
 *
 * @module kontiki/raft
 */
export { DEFAULTS, type RaftConfig } from './config.ts';
export { checkState, checkTransition } from './invariants.ts';
export type {
  Input,
  ReadState,
  Ready,
  Receipt,
  SnapshotRead,
  SnapshotWrite,
} from './io.ts';
export type * from './messages.ts';
export { Raft } from './raft.ts';
export type {
  ElectionReport,
  ProgressReport,
  ProgressState,
  RaftReport,
  RoleName,
} from './report.ts';
export type { Citation, Rule, TraceEvent, TraceListener, TraceState } from './trace.ts';
export type {
  ConfigChange,
  Configuration,
  Entry,
  EntryKind,
  HardState,
  History,
  LogId,
  LogIndex,
  Mark,
  NodeId,
  PersistentState,
  Proposal,
  SessionId,
  SnapshotMeta,
  Term,
} from './types.ts';
export { NO_NODE, ORIGIN } from './types.ts';
