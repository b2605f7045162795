import { expect, test, vi } from 'vitest';
import { apply, put } from '../../../../test/support/kv-commands.ts';
import { type ErrorStatus, etcdErrors } from '../../api/errors.ts';
import { emptyRangeRequest } from '../../api/kv-codec.ts';
import { emptyTxnRequest } from '../../api/txn-codec.ts';
import type { ServerCall } from '../../grpc/calls.ts';
import { Status } from '../../grpc/status.ts';
import { MemoryBackend } from '../../kv/backend/memory.ts';
import { KvMachine } from '../../kv/kv-machine.ts';
import { systemMemberHost } from '../member/system-host.ts';
import { RequestScheduler } from '../scheduling/request-scheduler.ts';
import { answerInSteps } from './answer-steps.ts';

const KEYS = 10;
const VALUE_BYTES = 10_000;
const RANGES = 100;
const bytesMax = 3 * KEYS * VALUE_BYTES;

test('a small read that asks for all there is a hundred times gathers no more than its bound', () => {
  const kv = new KvMachine(new MemoryBackend());
  for (let i = 0; i < KEYS; i++) apply(kv, put(`k${i}`, 'v'.repeat(VALUE_BYTES)));
  const all = { ...emptyRangeRequest(), key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };
  const success = Array.from({ length: RANGES }, () => ({ kind: 'range' as const, range: all }));
  let held = 0;
  let most = 0;
  const holdUnsent = (bytes: number) => {
    held += bytes;
    most = Math.max(most, held);
  };
  const refused: number[] = [];
  const call = {
    ended: false,
    connection: { isHeldUp: false, holdUnsent },
    fail: (code: number) => refused.push(code),
  };
  const turns: (() => void)[] = [];
  const work = new RequestScheduler({
    now: () => 1,
    nextTurn: run => turns.push(run),
    later: () => {},
  });
  answerInSteps(
    { host: systemMemberHost, work, callers: { reauthorize: () => null } },
    {
      call: call as unknown as ServerCall,
      bytesMax,
      begin: room => kv.startReadTxn({ ...emptyTxnRequest(), success }, room),
      answer: () => expect.unreachable('an answer that is too large'),
    },
  );
  for (let run = turns.shift(); run !== undefined; run = turns.shift()) run();
  expect(refused).toEqual([Status.RESOURCE_EXHAUSTED]);
  expect(most).toBeGreaterThan(bytesMax);
  expect(most).toBeLessThan(bytesMax + 2 * VALUE_BYTES);
  expect(held).toBe(0);
});

test('a read that waits behind unread responses is refused if its permission ends meanwhile', () => {
  const turns: (() => void)[] = [];
  const work = new RequestScheduler({ now: () => 1, nextTurn: run => turns.push(run), later() {} });
  const call = { ended: false, connection: { isHeldUp: true }, fail: vi.fn() };
  let refusal: ErrorStatus | null = null;
  answerInSteps(
    { host: systemMemberHost, work, callers: { reauthorize: () => refusal } },
    {
      call: call as unknown as ServerCall,
      begin: () => expect.unreachable('a read of newer data'),
      answer: () => null,
    },
  );
  refusal = etcdErrors.permissionDenied;
  call.connection.isHeldUp = false;
  turns.shift()!();
  expect(call.fail.mock.calls).toEqual([[refusal.code, refusal.text]]);
});
