// The key-value messages under etcd3's type names, and the conversion of transactions, whose operations are unions.

import type { Member } from '../../api/cluster.ts';
import type { Event, KeyValue } from '../../api/common.ts';
import type * as kv from '../../api/kv.ts';
import { emptyDeleteRangeRequest, emptyPutRequest, emptyRangeRequest } from '../../api/kv-codec.ts';
import type { LeaseKeepAliveResponse } from '../../api/lease.ts';
import type { StatusResponse } from '../../api/maintenance.ts';
import type { WatchResponse } from '../../api/watch.ts';
import {
  type Etcd3Request,
  type Etcd3Response,
  fromEtcd3,
  type IResponseHeader,
  toEtcd3,
} from './wire.ts';

export type IKeyValue = Etcd3Response<KeyValue>;
export type IEvent = Etcd3Response<Event>;
export type IMember = Etcd3Response<Member>;
export type IStatusResponse = Etcd3Response<StatusResponse>;
export type IWatchResponse = Etcd3Response<WatchResponse>;
export type ILeaseKeepAliveResponse = Omit<Etcd3Response<LeaseKeepAliveResponse>, 'header'>;
export type IRangeRequest = Etcd3Request<kv.RangeRequest>;
export type IRangeResponse = Etcd3Response<kv.RangeResponse>;
export type IPutRequest = Etcd3Request<kv.PutRequest>;
export type IPutResponse = Etcd3Response<kv.PutResponse>;
export type IDeleteRangeRequest = Etcd3Request<kv.DeleteRangeRequest>;
export type IDeleteRangeResponse = Etcd3Response<kv.DeleteRangeResponse>;
export type ICompare = Etcd3Request<Omit<kv.Compare, 'targetUnion'> & KeyValue>;

export interface IRequestOp {
  request_range?: IRangeRequest;
  request_put?: IPutRequest;
  request_delete_range?: IDeleteRangeRequest;
  request_txn?: ITxnRequest;
}

export interface ITxnRequest {
  compare?: ICompare[];
  success?: IRequestOp[];
  failure?: IRequestOp[];
}

/** The response to one operation of a transaction. Exactly one of the fields is set. */
export interface IResponseOp {
  response_range: IRangeResponse;
  response_put: IPutResponse;
  response_delete_range: IDeleteRangeResponse;
  response_txn: ITxnResponse;
}

export interface ITxnResponse {
  header: IResponseHeader;
  succeeded: boolean;
  responses: IResponseOp[];
}

const NONE = new Uint8Array(0);
/** In the order of CompareTarget. */
const OPERANDS = { version: 0, createRevision: 0, modRevision: 0, value: NONE, lease: 0n };

export function fromEtcd3Txn({
  compare = [],
  success = [],
  failure = [],
}: ITxnRequest): kv.TxnRequest {
  return {
    compare: compare.map(fromEtcd3Compare),
    success: success.map(fromEtcd3Op),
    failure: failure.map(fromEtcd3Op),
  };
}

function fromEtcd3Compare(given: ICompare): kv.Compare {
  const compare = fromEtcd3({ result: 0, target: 0, key: NONE, rangeEnd: NONE }, given);
  const [kind, operand] = Object.entries(fromEtcd3(OPERANDS, given))[compare.target]!;
  return { ...compare, targetUnion: { kind, [kind]: operand } as kv.CompareTargetUnion };
}

function fromEtcd3Op(op: IRequestOp): kv.RequestOp {
  if (op.request_range)
    return { kind: 'range', range: fromEtcd3(emptyRangeRequest(), op.request_range) };
  if (op.request_put) return { kind: 'put', put: fromEtcd3(emptyPutRequest(), op.request_put) };
  if (op.request_txn) return { kind: 'txn', txn: fromEtcd3Txn(op.request_txn) };
  if (!op.request_delete_range)
    throw new TypeError(
      'each operation of a transaction must be a get, put or delete that is not awaited',
    );
  return {
    kind: 'deleteRange',
    deleteRange: fromEtcd3(emptyDeleteRangeRequest(), op.request_delete_range),
  };
}

export function toEtcd3Txn({ responses, ...rest }: kv.TxnResponse): ITxnResponse {
  return { ...toEtcd3(rest), responses: responses.map(one => toEtcd3Op(one!) as IResponseOp) };
}

function toEtcd3Op(op: NonNullable<kv.ResponseOp>): object {
  const as = (response: keyof IResponseOp, message: object) => ({ [response]: message, response });
  if (op.kind === 'range') return as('response_range', toEtcd3(op.range));
  if (op.kind === 'put') return as('response_put', toEtcd3(op.put));
  if (op.kind === 'txn') return as('response_txn', toEtcd3Txn(op.txn));
  return as('response_delete_range', toEtcd3(op.deleteRange));
}
