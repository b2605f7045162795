import { expect, test } from 'vitest';
import { append, apply, put, readTxn, remove, txn } from '../../../../test/support/kv-commands.ts';
import { kontikiErrors } from '../../api/errors.ts';
import { decodeDeleteRangeResponse, decodePutResponse } from '../../api/kv-codec.ts';
import { toBytes } from '../../api/proto-writer.ts';
import type { TxnResult } from '../../api/results.ts';
import { encodeTxnResult } from '../../api/results-codec.ts';
import { decodeAppendResponse } from '../../api/store-codec.ts';
import { decodeTxnResponse } from '../../api/txn-codec.ts';
import { MemoryBackend } from '../backend/memory.ts';
import { KvMachine } from '../kv-machine.ts';
import { CachedResponse, responseCacheCodec } from './session-responses.ts';

const keep = (result: unknown) => responseCacheCodec.decode(responseCacheCodec.encode(result));

test('an answer that is kept says what the first one said', () => {
  const machine = new KvMachine(new MemoryBackend());
  const commands = [put('a', '1'), append('a', '2'), readTxn('a', '', 0, ['b', '3']), remove('a')];
  const kept = apply(machine, ...commands).map(result => keep(result) as CachedResponse);
  expect(kept.map(({ revision }) => revision)).toEqual([2, 3, 4, 5]);
  const bodies = kept.map(({ body }) => body);
  expect(decodePutResponse(bodies[0]!)).toEqual({ header: null, prevKv: null });
  expect(decodeAppendResponse(bodies[1]!).length).toBe(2);
  const { succeeded, responses } = decodeTxnResponse(bodies[2]!);
  expect([succeeded, responses.map(one => one?.kind)]).toEqual([true, ['put', 'range']]);
  expect(decodeDeleteRangeResponse(bodies[3]!).deleted).toBe(1);
  expect(keep({ revision: 7, id: 5n, ttl: 60 })).toBeInstanceOf(CachedResponse);
});

test('the answer to a thousand puts is kept in a few bytes, and given back whole', () => {
  const machine = new KvMachine(new MemoryBackend());
  const puts = Array.from({ length: 1000 }, (_, i) => [`k/${i}`, 'v'] as const);
  const [answer] = apply(machine, txn(...puts)) as TxnResult[];
  expect(responseCacheCodec.encode(answer).length).toBeLessThan(32);
  const { body } = keep(answer) as CachedResponse;
  expect(decodeTxnResponse(body)).toEqual(decodeTxnResponse(toBytes(encodeTxnResult, answer!)));
});

test('a refusal is kept as it is, and a long answer as the word that it was one', () => {
  const machine = new KvMachine(new MemoryBackend());
  const [refusal] = apply(machine, append('', 'x'));
  expect(keep(refusal)).toEqual(refusal);
  apply(machine, put('long', 'x'.repeat(2000)));
  const [answer] = apply(machine, readTxn('long', '', 0, ['b', '3']));
  expect(keep(answer)).toEqual(kontikiErrors.answerTooLong);
  expect(responseCacheCodec.encode(answer).length).toBeLessThan(200);
});
