/**
 * The public entry of the package: what an application needs to embed a replicated state machine.
 *
 * @module kontiki
 */

export type { CallOptions } from '../../core/base/call.ts';
export { type ErrorCode, KontikiError, type Outcome } from '../../core/base/errors.ts';
export type { Codec } from '../../core/base/json-codec.ts';
export type { Logger } from '../../core/base/log.ts';
export type { DriverReport } from '../../core/engine/driver/driver-types.ts';
export type { LogIndex, NodeId, Term } from '../../core/engine/raft/types.ts';
export type { StorageKind, TransportKind } from '../../core/replica/kinds.ts';
export type { Loss, Salvage } from '../../core/replica/lost-quorum.ts';
export type { MemberChange } from '../../core/replica/members/changes.ts';
export type {
  AddOptions,
  MemberCalls,
  MemberInfo,
  RemoveOptions,
} from '../../core/replica/members/members.ts';
export type { MemberProof, MemberTls } from '../../core/replica/peer-options.ts';
export type { InstanceInfo, NodeReport } from '../../core/replica/replica.ts';
export type { Settings, Timing } from '../../core/replica/settings.ts';
export { type DnsOptions, dnsInstances } from '../../core/replica/system-dns.ts';
export { fileStorage, memoryStorage } from '../../core/replica/system-storage.ts';
export {
  memoryTransport,
  type TcpTransportOptions,
  tcpTransport,
} from '../../core/replica/system-transport.ts';
export { MemoryNetwork } from '../../core/transport/memory.ts';
export type { ElectOptions } from '../../shared/coordination/locks/election.ts';
export type { Lock, LockOptions } from '../../shared/coordination/locks/lock.ts';
export type {
  LockControl,
  LockInfo,
  LockRequestInfo,
} from '../../shared/coordination/locks/lock-list.ts';
export type { Fence } from '../../shared/coordination/locks/lock-table.ts';
export type { MapEntry, SharedMap } from '../../shared/coordination/maps/shared-map.ts';
export type { ScheduleControl } from '../../shared/coordination/schedules/control.ts';
export type {
  IntervalOptions,
  ScheduledRun,
  ScheduleHandle,
  ScheduleOptions,
} from '../../shared/coordination/schedules/definition.ts';
export type {
  RunInfo,
  RunRecord,
  ScheduleInfo,
  ScheduleNode,
} from '../../shared/coordination/schedules/info.ts';
export type { RunOutcome } from '../../shared/coordination/schedules/state.ts';
export type {
  HandlerOptions,
  StoredRun,
  StoredScheduleCalls,
  UpsertOptions,
} from '../../shared/coordination/schedules/stored/options.ts';
export type { ClusterHealth, Problem, ProblemName } from '../../shared/health/report.ts';
export type { InstanceSource } from '../instances/base/options.ts';
export { localInstances } from '../instances/open/system-local-instances.ts';
export type { BackupBytes } from '../node/backups/format.ts';
export type {
  Backup,
  BackupCallOptions,
  BackupLoadOptions,
  BackupSaveOptions,
  BackupSettings,
  BackupStore,
} from '../node/backups/options.ts';
export type { ChangesOptions } from '../node/calls/change-feed.ts';
export type { Change } from '../node/calls/changes.ts';
export type { SessionClient, SessionOptions } from '../node/calls/session-client.ts';
export type { RepairOptions } from '../node/consistency/verdict/repair-state.ts';
export { DevCluster, type DevClusterOptions, devCluster } from '../node/dev/dev-cluster.ts';
export type { TraceContext } from '../node/formats/envelope.ts';
export { RefusedError } from '../node/formats/reply.ts';
export type { CommandContext } from '../node/interfaces/command-context.ts';
export { DurableStateMachine } from '../node/interfaces/durable-state-machine.ts';
export { droppedMachine, type NoMachine } from '../node/interfaces/no-machine.ts';
export type {
  AnyStateMachine,
  ApplyContext,
  Codecs,
  CommandOf,
  PartOf,
  ResultOf,
  StateMachine,
  StateMachineInParts,
  StateOf,
} from '../node/interfaces/state-machine.ts';
export {
  type ObjectMachine,
  type ObjectMachineOptions,
  objectMachine,
} from '../node/machine/object-machine.ts';
export type { Health, HealthWithVerdict } from '../node/observed/health.ts';
export type { LeaderChange } from '../node/observed/leader-listeners.ts';
export type { LeaderEvent, ProposeEvent } from '../node/observed/meter.ts';
export type { Metrics } from '../node/observed/metrics.ts';
export type {
  RunEndEvent,
  RunStartEvent,
  ScheduleMetrics,
} from '../node/observed/schedule-meter.ts';
export type { RecoverOptions } from '../node/open/recover-cluster.ts';
export { Readiness, type ReadinessOptions, readiness } from '../node/open/system-readiness.ts';
export { KontikiNode, type ProposeOptions } from '../node/runtime/node.ts';
export { OPEN_METRICS_TYPE, openMetrics } from '../node/runtime/open-metrics.ts';
export type {
  CheckpointSaveOptions,
  CheckpointSettings,
  CheckpointStore,
  InstanceCheckpoint,
  JournalRecord,
  StoreCallOptions,
  StoredLease,
} from '../stores/checkpoint-options.ts';
export {
  type BackupDirectory,
  backupDirectory,
  type DirectoryStore,
} from '../stores/system-backup-directory.ts';
export type { PostgresConnection, PostgresPool } from '../stores/system-postgres-queue.ts';
export {
  type PostgresStore,
  type PostgresStoreOptions,
  postgresStore,
} from '../stores/system-postgres-store.ts';
export { createNode, type InstanceNodeOptions, type NodeOptions } from './create-node.ts';
export { joinCluster } from './join/join-cluster.ts';
export type { JoinOptions } from './join/options.ts';
export { type JoinRecoverOptions, recoverCluster } from './recover-cluster.ts';
