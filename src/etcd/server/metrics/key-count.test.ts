import { expect, test } from 'vitest';
import { emptyPutRequest } from '../../api/kv-codec.ts';
import { MemoryBackend } from '../../kv/backend/memory.ts';
import { KvMachine } from '../../kv/kv-machine.ts';
import { NO_RESPONSE } from '../../kv/mvcc/response-budget.ts';
import type { Step } from '../scheduling/request-scheduler.ts';
import { KeyCount } from './key-count.ts';

function put(kv: KvMachine, prefix: string, count: number): void {
  for (let i = 0; i < count; i++)
    kv.store.put({ ...emptyPutRequest(), key: Buffer.from(`${prefix}${i}`) }, NO_RESPONSE);
  kv.store.endCommand();
  kv.commit({ term: 1, index: kv.store.revision }, new Map());
}

function setup() {
  const kv = new KvMachine(new MemoryBackend());
  const steps: Step[] = [];
  const finish = () => {
    for (let step: Step | null | undefined = steps.pop(); step;) step = step();
  };
  return { kv, finish, count: new KeyCount(kv, { runJob: (_, step) => void steps.push(step) }) };
}

test('a large store is counted in steps, with the keys that change meanwhile', () => {
  const { kv, count, finish } = setup();
  put(kv, 'm', 5000);
  expect(count.get()).toBeNull();
  put(kv, 'a', 2);
  put(kv, 'z', 3);
  put(kv, 'm', 10);
  finish();
  expect(count.get()).toBe(5005);
});

test('the keys are counted again after a snapshot has replaced them', async () => {
  const { kv, count } = setup();
  const leader = setup().kv;
  put(kv, 'old', 3);
  put(leader, 'new', 7);
  expect(count.get()).toBe(3);
  const { last, content } = leader.snapshot();
  await kv.restore(last, content());
  expect(count.get()).toBe(7);
});
