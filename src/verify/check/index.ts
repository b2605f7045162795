/**
 * Consistency checkers for the histories of a replicated system. They have no dependencies, and run in any JavaScript
 * runtime.
 *
 * @module kontiki/check
 */

export {
  type ExplainedOperation,
  type Explanation,
  explainLinearizability,
  explainRevisions,
  explanationText,
} from './explain.ts';
export {
  HistoryError,
  HistoryRecorder,
  type Operation,
  type Outcome,
  type Verdict,
} from './history.ts';
export { explanationHtml } from './html.ts';
export type {
  Compare,
  DeleteRequest,
  KeyValue,
  KvEvent,
  KvOperation,
  KvOutput,
  KvRequest,
  KvResponse,
  PutRequest,
  RangeRequest,
  RevisionEvents,
  RevokeRequest,
  TxnRequest,
} from './kv-history.ts';
export type { MinimizeOptions } from './linearizability/minimize.ts';
export {
  checkLinearizable,
  type LinearizabilityOptions,
  type LinearizabilityResult,
  type PartResult,
} from './linearizability/wgl.ts';
export { isExplainedBy } from './linearizability/witness.ts';
export * from './models.ts';
export type { SpecConfig, SpecEntry, SpecPlace } from './raft-spec/log.ts';
export {
  type BrokenProperty,
  RaftProperties,
  type RaftProperty,
  type SeenEntry,
} from './raft-spec/properties.ts';
export { readJepsenAppend, readJepsenRegister } from './readers/jepsen.ts';
export { readJsonLines, writeJsonLines } from './readers/json-lines.ts';
export { checkRevisions } from './revisions/revision.ts';
export type {
  RevisionOptions,
  RevisionResult,
  RevisionViolation,
  ViolationKind,
} from './revisions/types.ts';
export { checkWatch } from './watch.ts';
export type * from './watch-types.ts';
