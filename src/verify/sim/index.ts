/**
 * A deterministic simulator that runs a whole cluster in virtual time from one seed. To test your own state machine
 * under all its faults, see OwnMachine.
 *
 * @module kontiki/sim
 */

export { LONG_SWEEP_SEEDS, neverSeen } from './coverage.ts';
export { NAMED_PLANS } from './faults/named-plans.ts';
export { drawPlan } from './faults/swarm.ts';
export { PROPERTIES, type PropertyId } from './oracles/properties.ts';
export { failureReport, type ReportOptions } from './report.ts';
export { simulate, simulateWorkload } from './run.ts';
export { type ShrinkOptions, type Shrunk, shrink } from './shrink.ts';
export { summaryText } from './summary.ts';
export { emptySummary, merge, type SweepOptions, type SweepSummary, sweep } from './sweep.ts';
export * from './types.ts';
export { type OwnMachine, simulateMachine, workloadOf } from './workloads/own-machine.ts';
export { workloadFor } from './workloads/stacks.ts';
export type { CreateWorkload, Operation, Workload, WorkloadParts } from './workloads/workload.ts';
