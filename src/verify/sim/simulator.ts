// The simulator as `kontiki sim` and the tests use it. index.ts has the part that the package exports.

export { LONG_SWEEP_SEEDS, neverSeen } from './coverage.ts';
export { NAMED_PLANS } from './faults/named-plans.ts';
export { drawPlan } from './faults/swarm.ts';
export { PROPERTIES } from './oracles/properties.ts';
export { failureReport } from './report.ts';
export { simulate, simulateWorkload } from './run.ts';
export { shrink } from './shrink.ts';
export { summaryText } from './summary.ts';
export { emptySummary, merge, type SweepSummary, sweep } from './sweep.ts';
export * from './types.ts';
export { simulateMachine, workloadOf } from './workloads/own-machine.ts';
export { workloadFor } from './workloads/stacks.ts';
