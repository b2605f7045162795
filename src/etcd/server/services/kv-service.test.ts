// When the KV service proposes what it is asked for, and when it asks a quorum before it reads.

import { describe, expect, test, vi } from 'vitest';
import type { RequestOp } from '../../api/kv.ts';
import {
  emptyPutRequest,
  emptyRangeRequest,
  encodeCompactionRequest,
  encodeDeleteRangeRequest,
  encodePutRequest,
} from '../../api/kv-codec.ts';
import { toBytes } from '../../api/proto-writer.ts';
import { encodeTxnRequest } from '../../api/txn-codec.ts';
import type { UnaryCall } from '../../grpc/calls.ts';
import type { Member } from '../member/member.ts';
import { systemMemberHost } from '../member/system-host.ts';
import { RequestScheduler } from '../scheduling/request-scheduler.ts';
import { WriteAdmission } from '../scheduling/write-admission.ts';
import { KvService } from './kv-service.ts';

const key = new TextEncoder().encode('k');
const requests = {
  put: toBytes(encodePutRequest, { ...emptyPutRequest(), key }),
  deleteRange: toBytes(encodeDeleteRangeRequest, {
    key,
    rangeEnd: new Uint8Array(0),
    prevKv: false,
  }),
  compact: toBytes(encodeCompactionRequest, { revision: 1, physical: false }),
};

/** Runs each of the writes; how many were proposed, and how many wait. */
function writeAll(hasRoom: boolean): { proposed: number; waiting: number } {
  let proposed = 0;
  const admission = new WriteAdmission(
    new RequestScheduler(systemMemberHost.workClock),
    () => hasRoom,
    {
      now: () => 0,
      later() {},
    },
    Infinity,
  );
  const member = {
    admission,
    config: { maxRequestBytes: 1024, quotaBackendBytes: 1e9 },
    driver: { leader: 1, propose: () => proposed++ },
    callers: { command: () => key },
    alarms: { admits: () => true },
  } as unknown as Member;
  const call = {
    metadata: new Map(),
    connection: { holdWaiting() {} },
  } as unknown as UnaryCall;
  const service = new KvService(member);
  service.put(call, requests.put);
  service.deleteRange(call, requests.deleteRange);
  service.compact(call, requests.compact);
  return { proposed, waiting: admission.waiting };
}

describe('writes', () => {
  test('wait while too much of what was applied waits for the disk', () => {
    expect(writeAll(false)).toEqual({ proposed: 0, waiting: 3 });
  });

  test('are proposed as long as the disk keeps up', () => {
    expect(writeAll(true)).toEqual({ proposed: 3, waiting: 0 });
  });
});

describe('a transaction that only reads', () => {
  const rangeOf = (serializable: boolean): RequestOp => ({
    kind: 'range',
    range: { ...emptyRangeRequest(), key, serializable },
  });

  test.each([
    { success: [false], failure: [true] },
    { success: [true], failure: [false] },
    { success: [], failure: [true, false] },
  ])(
    'waits for a quorum if one range is linearizable, serializable: %j',
    ({ success, failure }) => {
      const read = vi.fn();
      const member = {
        config: { maxTxnOps: 128 },
        driver: { leader: 1, read },
        kv: { store: { readRevision: 1 } },
      } as unknown as Member;
      const request = { compare: [], success: success.map(rangeOf), failure: failure.map(rangeOf) };
      new KvService(member).txn({} as UnaryCall, toBytes(encodeTxnRequest, request));
      expect(read).toHaveBeenCalledOnce();
    },
  );
});
