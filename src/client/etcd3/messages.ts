// The key-value messages under etcd3's type names, and the conversion of transactions, whose operations are unions.

import type { Member } from '../../api/cluster.ts';
import type { Event, KeyValue } from '../../api/common.ts';
import type * as kv from '../../api/kv.ts';
import { emptyDeleteRangeRequest, emptyPutRequest, emptyRangeRequest } from '../../api/kv-codec.ts';
import type { LeaseKeepAliveResponse } from '../../api/lease.ts';
import type { StatusResponse } from '../../api/maintenance.ts';
import type { WatchResponse } from '../../api/watch.ts';
import { type Asked, asked, type IResponseHeader, type Told, told } from './wire.ts';

export type IKeyValue = Told<KeyValue>;
export type IEvent = Told<Event>;
export type IMember = Told<Member>;
export type IStatusResponse = Told<StatusResponse>;
export type IWatchResponse = Told<WatchResponse>;
export type ILeaseKeepAliveResponse = Omit<Told<LeaseKeepAliveResponse>, 'header'>;
export type IRangeRequest = Asked<kv.RangeRequest>;
export type IRangeResponse = Told<kv.RangeResponse>;
export type IPutRequest = Asked<kv.PutRequest>;
export type IPutResponse = Told<kv.PutResponse>;
export type IDeleteRangeRequest = Asked<kv.DeleteRangeRequest>;
export type IDeleteRangeResponse = Told<kv.DeleteRangeResponse>;
export type ICompare = Asked<Omit<kv.Compare, 'targetUnion'> & KeyValue>;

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

export function askedTxn({ compare = [], success = [], failure = [] }: ITxnRequest): kv.TxnRequest {
  return {
    compare: compare.map(askedCompare),
    success: success.map(askedOp),
    failure: failure.map(askedOp),
  };
}

function askedCompare(given: ICompare): kv.Compare {
  const compare = asked({ result: 0, target: 0, key: NONE, rangeEnd: NONE }, given);
  const [kind, operand] = Object.entries(asked(OPERANDS, given))[compare.target]!;
  return { ...compare, targetUnion: { kind, [kind]: operand } as kv.CompareTargetUnion };
}

function askedOp(op: IRequestOp): kv.RequestOp {
  if (op.request_range)
    return { kind: 'range', range: asked(emptyRangeRequest(), op.request_range) };
  if (op.request_put) return { kind: 'put', put: asked(emptyPutRequest(), op.request_put) };
  if (op.request_txn) return { kind: 'txn', txn: askedTxn(op.request_txn) };
  if (!op.request_delete_range)
    throw new TypeError(
      'each operation of a transaction must be a get, put or delete that is not awaited',
    );
  return {
    kind: 'deleteRange',
    deleteRange: asked(emptyDeleteRangeRequest(), op.request_delete_range),
  };
}

export function toldTxn({ responses, ...rest }: kv.TxnResponse): ITxnResponse {
  return { ...told(rest), responses: responses.map(one => toldOp(one!) as IResponseOp) };
}

function toldOp(op: NonNullable<kv.ResponseOp>): object {
  const as = (response: keyof IResponseOp, message: object) => ({ [response]: message, response });
  if (op.kind === 'range') return as('response_range', told(op.range));
  if (op.kind === 'put') return as('response_put', told(op.put));
  if (op.kind === 'txn') return as('response_txn', toldTxn(op.txn));
  return as('response_delete_range', told(op.deleteRange));
}
