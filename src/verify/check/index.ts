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
  type GenerateOptions,
  generateHistory,
  MUTATIONS,
  type Mutation,
  mutate,
  type Random,
  seededRandom,
} from './generate.ts';
export {
  assertHistory,
  HistoryError,
  HistoryRecorder,
  historyFaults,
  type Operation,
  type Outcome,
  type Verdict,
} from './history.ts';
export { escapeHtml, explanationHtml } from './html.ts';
export type * from './kv-history.ts';
export { applyKv, EMPTY_KV, type KvState, kvModel } from './kv-model.ts';
export { isLinearizableByBruteForce } from './linearizability/brute.ts';
export { type Culprits, type MinimizeOptions, minimize } from './linearizability/minimize.ts';
export {
  checkLinearizable,
  type LinearizabilityOptions,
  type LinearizabilityResult,
  type PartResult,
} from './linearizability/wgl.ts';
export { isExplainedBy } from './linearizability/witness.ts';
export * from './models.ts';
export type { SpecConfig, SpecEntry, SpecPlace, SpecRecovered } from './raft-spec/log.ts';
export { RaftModel } from './raft-spec/model.ts';
export {
  type BrokenProperty,
  RaftProperties,
  type RaftProperty,
  type SeenEntry,
} from './raft-spec/properties.ts';
export type * from './raft-spec/types.ts';
export { type EdnValue, readEdn } from './readers/edn.ts';
export { readJepsenAppend, readJepsenRegister } from './readers/jepsen.ts';
export { readJsonLines, writeJsonLines } from './readers/json-lines.ts';
export { checkRevisions } from './revisions/revision.ts';
export type * from './revisions/types.ts';
export { checkWatch } from './watch.ts';
export type * from './watch-types.ts';
