// The methods of a Namespace on which update(), shared maps and schedules are built. Namespace imports those modules,
// so they depend on this interface instead of on the class.

import type { KeyValue } from '../api/common.ts';
import type {
  DeleteRangeResponse,
  PutResponse,
  RangeResponse,
  TxnRequest,
  TxnResponse,
} from '../api/kv.ts';
import type { Bytes, Keys, RangeOptions } from './operations.ts';
import type { CallSettings, RepeatSettings } from './rpc/caller.ts';
import type { Watch, WatchOptions } from './watch/watch.ts';

export interface KeyValueCalls {
  get(key: Bytes, settings?: CallSettings): Promise<KeyValue | null>;
  range(keys: Keys, options?: RangeOptions): Promise<RangeResponse>;
  getAll(prefix: Bytes, settings?: CallSettings): Promise<KeyValue[]>;
  put(key: Bytes, value: Bytes, settings?: CallSettings): Promise<PutResponse>;
  delete(keys: Keys, settings?: CallSettings): Promise<DeleteRangeResponse>;
  txn(request: Partial<TxnRequest>, settings?: RepeatSettings): Promise<TxnResponse>;
  watch(keys: Keys, options?: WatchOptions): Watch;
}
