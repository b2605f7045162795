/**
 * The entry point `kontiki/client`: a client for any etcd-compatible server.
 *
 * @module kontiki/client
 */

export type { MapEntry, SharedMap } from '../../shared/coordination/maps/shared-map.ts';
export type { ScheduleControl } from '../../shared/coordination/schedules/control.ts';
export type { ScheduleHandle } from '../../shared/coordination/schedules/definition.ts';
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
export type { KeyValue, ResponseHeader } from '../api/common.ts';
export type {
  Compare,
  DeleteRangeResponse,
  PutResponse,
  RangeResponse,
  RequestOp,
  TxnRequest,
  TxnResponse,
} from '../api/kv.ts';
export type { SnapshotResponse, StatusResponse } from '../api/maintenance.ts';
export type { Access, Auth, Grant, Roles, Users } from './access.ts';
export type { Alarm } from './alarms.ts';
export { EtcdClient, type ServerSettings } from './client.ts';
export { ClientError, type Outcome } from './client-error.ts';
export type { ElectOptions, Leader } from './coordination/election.ts';
export type { Lease } from './coordination/lease.ts';
export type { LeaseOptions, Leases } from './coordination/leases.ts';
export type { Lock, LockOptions } from './coordination/lock.ts';
export { LockError, type LockErrorCode } from './coordination/lock-error.ts';
export type { IntervalOptions, ScheduledRun, ScheduleOptions } from './coordination/schedules.ts';
export { jsonOf } from './json.ts';
export type { Members } from './members.ts';
export type { Namespace } from './namespace.ts';
export {
  type Bytes,
  type KeyRange,
  type Keys,
  keyRange,
  op,
  prefixRange,
  textOf,
  when,
} from './operations.ts';
export type { ClientOptions } from './options.ts';
export type { ClientAuth } from './rpc/auth-token.ts';
export type { CallSettings, Repeat, RepeatSettings } from './rpc/caller.ts';
export type { ClientTls } from './rpc/tls.ts';
export type { SnapshotOptions } from './snapshot.ts';
export type { Watch, WatchEvent, WatchOptions, WatchUpdate } from './watch/watch.ts';
export { isCompacted } from './watch/watch.ts';
