/**
 * A drop-in replacement for npm's `etcd3`, built on this client. Programs only need to change their import.
 *
 * @module kontiki-client/etcd3
 */

export type { IOperation } from './builder.ts';
export { Campaign, Election, ElectionObserver } from './election.ts';
export * from './errors.ts';
export { Etcd3 } from './etcd3.ts';
export { type ILeaseOptions, Lease, LeaseState } from './lease.ts';
export { Lock } from './lock.ts';
export type {
  ICompare,
  IDeleteRangeRequest,
  IDeleteRangeResponse,
  IEvent,
  IKeyValue,
  ILeaseKeepAliveResponse,
  IMember,
  IPutRequest,
  IPutResponse,
  IRangeRequest,
  IRangeResponse,
  IRequestOp,
  IResponseOp,
  IStatusResponse,
  ITxnRequest,
  ITxnResponse,
  IWatchResponse,
} from './messages.ts';
export { Namespace } from './namespace.ts';
export type { CallContext, CallOptions, IOptions } from './options.ts';
export { type Rangable, Range } from './range.ts';
export { MultiRangeBuilder, RangeBuilder, SingleRangeBuilder } from './reads.ts';
export type {
  AuthClient,
  ClusterClient,
  KVClient,
  LeaseClient,
  MaintenanceClient,
} from './services.ts';
export { type ISTMOptions, Isolation, SoftwareTransaction } from './stm.ts';
export { type IPermissionRequest, type IPermissionResult, Role, User } from './users.ts';
export { WatchBuilder, Watcher } from './watcher.ts';
export {
  AlarmAction,
  AlarmType,
  CompareResult,
  CompareTarget,
  EventType,
  type IResponseHeader,
  Permission,
  SortOrder,
  SortTarget,
} from './wire.ts';
export { ComparatorBuilder, DeleteBuilder, PutBuilder } from './writes.ts';
