// A sink for a range that keeps copies of its results.

import { ProtoReader } from '../../src/etcd/api/proto-reader.ts';
import type { KvSink } from '../../src/etcd/kv/mvcc/range.ts';

const RANGE_KVS = 2;

export function collectingSink(): { kvs: Uint8Array[]; sink: KvSink } {
  const kvs: Uint8Array[] = [];
  const add = (kv: Uint8Array) => void kvs.push(new Uint8Array(kv));
  const addEncoded = (encoded: Uint8Array) => {
    const reader = new ProtoReader(encoded);
    for (let field = reader.next(); field !== 0; field = reader.next()) {
      if (field !== RANGE_KVS) throw new Error(`field ${field} is not that of the results`);
      add(reader.bytes());
    }
  };
  return { kvs, sink: { add, addEncoded } };
}
