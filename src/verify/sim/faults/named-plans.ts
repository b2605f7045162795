// Named plans, for comparable runs: `kontiki sim --plan usual`. Each seed still draws its own faults and their rates.

import { BATCH_BYTES_TARGET } from '../../../core/engine/storage/open.ts';
import {
  CLIENT_FAULT_CLASSES,
  INSTANCE_FAULT_CLASSES,
  PAST_FAULT_CLASSES,
  type Plan,
  RESIZE_FAULT_CLASSES,
  type Stack,
} from '../types.ts';
import { SINGLE_FAULTS } from './single-plan.ts';

/** Three nodes with etcd's default timing, which every fault class can affect. */
const USUAL: Partial<Plan> = {
  nodes: 3,
  tickMs: 100,
  heartbeatTicks: 1,
  electionTicks: 10,
  segmentBytes: 131_072,
  alignBytes: 512,
  batchBytesTarget: BATCH_BYTES_TARGET,
  turnUs: 0,
};

/** About twelve rounds of operation, with backup mistakes while the cluster is down between them. */
const YESTERDAY: Partial<Plan> = {
  nodes: 3,
  tickMs: 20,
  heartbeatTicks: 2,
  electionTicks: 10,
  durationMs: 20_000,
  classes: [...PAST_FAULT_CLASSES, 'snapshot'],
};

/** A service of instances: its start, then one to three platform events such as scaling or a rollout. */
const INSTANCES: Partial<Plan> = {
  tickMs: 50,
  heartbeatTicks: 5,
  electionTicks: 20,
  delayMs: 3,
  queueMessagesMax: 4096,
  snapshotCount: 150,
  durationMs: 10_000,
  classes: INSTANCE_FAULT_CLASSES,
};

/** Frequent damage in nodes that repair themselves, so that a run can damage every node in turn. */
const REPAIR: Partial<Plan> = {
  autoRepair: true,
  durationMs: 15_000,
  faultEveryMs: 700,
  operationsPerSecond: 8,
  clients: 3,
  classes: [
    'bitRot',
    'bitRot',
    'staleSector',
    'oldImage',
    'crash',
    'crashAtOperation',
    'partition',
    'tornWrites',
    'snapshot',
  ],
};

/** Members that return empty under their ids, mostly within one term. Short logs make them catch up from snapshots. */
const REUSED_IDS: Partial<Plan> = {
  nodes: 3,
  durationMs: 15_000,
  faultEveryMs: 1000,
  operationsPerSecond: 8,
  classes: [
    'reusedId',
    'reusedId',
    'reusedId',
    'reusedId',
    'crash',
    'reset',
    'reorder',
    'snapshot',
  ],
};

/** Servers with automatic membership in a StatefulSet: about five changes of its size. */
const RESIZE: Partial<Plan> = {
  nodes: 3,
  durationMs: 150_000,
  operationsPerSecond: 1,
  classes: ['resize', ...RESIZE_FAULT_CLASSES, 'crash', 'partition', 'lostDisk'],
};

/** Stored schedules on the stack `node`, with frequent snapshots. */
const STORED: Partial<Plan> = {
  storedSchedules: true,
  durationMs: 10_000,
  operationsPerSecond: 2,
  snapshotCount: 60,
  trailingEntries: 10,
};

/** Pages and a few writes on nodes with the default timing. Each node has a lease for most of the time. */
const READ_LEASES: Partial<Plan> = {
  readLeases: true,
  transactions: true,
  durableMachine: true,
  tickMs: 20,
  heartbeatTicks: 5,
  durationMs: 8000,
  faultEveryMs: 400,
  operationsPerSecond: 100,
  clients: 20,
  classes: [
    'leaseHolder',
    'leaseHolder',
    'leaseHolder',
    'leaseHolder',
    'transfer',
    'membership',
    'crash',
    'close',
    'reset',
    'clog',
    'lostDisk',
    'lostState',
    'clock',
    'snapshot',
  ],
};

export const NAMED_PLANS: Readonly<Record<string, (stack: Stack) => Partial<Plan>>> = {
  usual: stack => ({ ...USUAL, operationsPerSecond: stack === 'kv' ? 50 : 10 }),
  yesterday: () => YESTERDAY,
  instances: () => INSTANCES,
  clients: () => ({ ...INSTANCES, classes: [...INSTANCE_FAULT_CLASSES, ...CLIENT_FAULT_CLASSES] }),
  repair: () => REPAIR,
  'reused-ids': () => REUSED_IDS,
  resize: () => RESIZE,
  stored: () => STORED,
  durable: () => ({ ...STORED, durableMachine: true, operationsPerSecond: 10 }),
  migrations: () => ({
    migrations: true,
    durableMachine: true,
    durationMs: 20_000,
    operationsPerSecond: 5,
  }),
  careless: () => ({ careless: true, durationMs: 20_000, operationsPerSecond: 5 }),
  'careless-instances': () => ({ careless: true, classes: ['rollOut'] }),
  transactions: () => ({
    transactions: true,
    durableMachine: true,
    durationMs: 20_000,
    operationsPerSecond: 15,
    clients: 8,
  }),
  'read-leases': () => READ_LEASES,
  declared: () => ({ declared: true }),
  crashes: () => ({ crashHints: true }),
  production: () => ({ servers: true }),
  'single-node': () => ({ singleFault: true }),
  'single-crash': () => ({ singleFault: true, crashHints: true, classes: ['crash'] }),
  'single-service': () => ({ singleFault: true, classes: SINGLE_FAULTS.service }),
  'single-server': () => ({ singleFault: true, servers: true }),
};
