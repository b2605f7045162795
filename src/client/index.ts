/**
 * The package's `kontiki/client`: what a program needs to talk to an etcd-compatible server.
 *
 * @module kontiki/client
 */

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
export type { MapEntry, SharedMap } from '../duties/maps/shared-map.ts';
export type { ScheduleHandle } from '../duties/schedules/definition.ts';
export type { Access, Auth, Grant, Roles, Users } from './access.ts';
export type { Alarm } from './alarms.ts';
export type { CallSettings, Repeat, RepeatSettings } from './caller.ts';
export { EtcdClient, type ServerSettings } from './client.ts';
export { ClientError, type Outcome } from './client-error.ts';
export type { ElectOptions, Leader } from './election.ts';
export { jsonOf } from './json.ts';
export type { Lease } from './lease.ts';
export type { LeaseOptions, Leases } from './leases.ts';
export type { Lock, LockOptions } from './lock.ts';
export { LockError, type LockErrorCode } from './lock-error.ts';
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
export type { ScheduledRun, ScheduleOptions } from './schedules.ts';
export type { MapOptions } from './shared-map.ts';
export type { ClientAuth } from './sign-in.ts';
export type { SnapshotOptions } from './snapshot.ts';
export type { ClientTls } from './tls.ts';
export type { Watch, WatchEvent, WatchOptions, WatchUpdate } from './watch.ts';
export { isCompacted } from './watch.ts';
