/**
 * Runs a cluster of your own state machine under faults, in virtual time, from one seed.
 *
 * @module kontiki/sim
 */

export { failureReport, type ReportOptions } from './report.ts';
export type {
  FaultClass,
  FaultRecord,
  Plan,
  SimResult,
  SimStats,
  SimulateOptions,
  Stack,
  Violation,
} from './types.ts';
export { type OwnMachine, simulateMachine } from './workloads/own-machine.ts';
