// kontiki/testing: helpers for testing your own state machine or store, with vitest, node:test or any other runner.

export type { OwnMachine } from '../sim/workloads/own-machine.ts';
export {
  type CheckDurableOptions,
  checkDurableMachine,
  type DurableMachineUnderTest,
} from './durable-check.ts';
export { type CheckOptions, checkMachine } from './machine-check.ts';
export { forSeeds } from './seeds.ts';
export { type CheckStoreOptions, checkStore } from './store-check.ts';
export { type TestCluster, type TestClusterOptions, testCluster } from './test-cluster.ts';
export {
  type CheckUpgradeOptions,
  checkUpgrade,
  type MachineUpgrade,
  type UpgradeResult,
} from './upgrade-check.ts';
