// Sends random commands to the model and to machines that sweep at different times, apply commands in slices, or catch up
// from snapshots. Answers, reads and hashes must be equal.

import { deepEqual } from 'node:assert/strict';
import { expect } from 'vitest';
import type { RangeRequest, TxnRequest } from '../../../src/etcd/api/kv.ts';
import { emptyRangeRequest } from '../../../src/etcd/api/kv-codec.ts';
import { MemoryBackend } from '../../../src/etcd/kv/backend/memory.ts';
import { KvMachine } from '../../../src/etcd/kv/kv-machine.ts';
import type { History } from '../../../src/etcd/kv/mvcc/changes.ts';
import type { Revision } from '../../../src/etcd/kv/mvcc/record.ts';
import { applyBatch } from '../../support/apply-batch.ts';
import { collectingSink } from '../../support/collecting-sink.ts';

import { install } from '../../support/kv-commands.ts';
import { encoded, Generator } from './store-commands.ts';
import { decoded, fromLatin1, latin1, Model } from './store-model.ts';

/** All the changes that history() gives for what can still be watched. */
function replayed(machine: KvMachine, from: number): string[] {
  const seen: string[] = [];
  let next: Revision | null = { main: from, sub: 0 };
  while (next !== null) {
    const page: History = machine.history(next, machine.store.revision, 7);
    for (const { revision, key, type } of page.changes) {
      seen.push(`${revision.main} ${latin1(key)} ${type === 1 ? 'deleted' : 'put'}`);
    }
    next = page.next;
  }
  return seen;
}

async function imageOf(machine: KvMachine): Promise<Buffer> {
  const chunks: Uint8Array[] = [];
  for await (const chunk of machine.snapshot().content()) chunks.push(chunk);
  return Buffer.concat(chunks);
}

/** Reads a range as the server does: in slices, and into a sink. */
function streamed(machine: KvMachine, request: RangeRequest): unknown {
  const job = machine.startRange(request);
  if ('text' in job) return job;
  const { kvs, sink } = collectingSink();
  job.streamTo(sink);
  let result = job.step(3);
  while (result === null) result = job.step(3);
  return { ...result, encodedKvs: [...kvs, ...result.encodedKvs] };
}

function readInSlices(machine: KvMachine, request: TxnRequest, budget: number): unknown {
  const job = machine.startReadTxn(request);
  for (;;) {
    const result = job.step(budget);
    if (result !== null) return result;
  }
}

const EVERYTHING = { ...emptyRangeRequest(), key: fromLatin1('\0'), rangeEnd: fromLatin1('\0') };

/** Reads in each way, between two slices of a command. None may see a part of that command. */
function readAll(machine: KvMachine, txn: TxnRequest): unknown[] {
  const range = decoded(machine.range(EVERYTHING));
  deepEqual(decoded(streamed(machine, EVERYTHING)), range);
  return [decoded(readInSlices(machine, txn, 5)), range];
}

/** Compares `other`, and two machines in memory, with the model. */
export async function runStore(seed: number, operations: number, other: KvMachine): Promise<void> {
  const model = new Model();
  const random = new Generator(seed, model);
  const machines = [new KvMachine(new MemoryBackend(), { sweepPerBatch: 0 }), other];
  const follower = new KvMachine(new MemoryBackend());
  const changes: string[][] = machines.map(() => []);
  machines.forEach((machine, i) => {
    machine.changes(batch => {
      for (const { revision, key, type } of batch!) {
        changes[i]!.push(`${revision.main} ${latin1(key)} ${type === 1 ? 'deleted' : 'put'}`);
      }
    });
  });
  for (let index = 1; index <= operations;) {
    const commands = Array.from({ length: 1 + random.below(5) }, () => random.command());
    const meanwhile = { txn: random.readOnlyTxn(), answers: [] as unknown[] };
    const expected = commands.map(command => {
      meanwhile.answers.push([
        model.apply({ tag: 'txn', request: meanwhile.txn }),
        model.range(EVERYTHING),
      ]);
      return model.apply(command);
    });
    const data = commands.map((command, index) => ({ index, data: encoded(command) }));
    index += commands.length;
    const where = `seed ${seed}, operation ${index}`;
    for (const machine of machines) {
      let results = machine.apply(data);
      for (; results === null; results = machine.resume())
        deepEqual(
          readAll(machine, meanwhile.txn),
          meanwhile.answers[machine.unfinishedIndex!],
          where,
        );
      machine.commit({ term: 1, index }, new Map());
      deepEqual(results.map(decoded), expected, where);
      const request = random.range();
      const read = decoded(machine.range(request));
      deepEqual(read, model.range(request), where);
      deepEqual(decoded(streamed(machine, request)), read, where);
    }
    const txn = random.readOnlyTxn();
    const answer = readInSlices(other, txn, 1 + random.below(12));
    deepEqual(decoded(answer), model.apply({ tag: 'txn', request: txn }), where);
    // The follower gets some batches as a snapshot, while its range cache holds all keys.
    if (random.chance(10)) await install(other, follower);
    else applyBatch(follower, { term: 1, index }, data);
    deepEqual(decoded(streamed(follower, EVERYTHING)), model.range(EVERYTHING), where);
    // One sweeps when the other does not.
    if (random.chance(20)) random.pick(machines).sweep(1 + random.below(30));
    if (random.chance(10)) await new Promise(resolve => setImmediate(resolve));
    if (random.chance(30)) {
      const at = Math.max(random.revision(), 0);
      const hashes = machines.map(machine => machine.hash(at));
      deepEqual(hashes[0], hashes[1], where);
    }
  }
  const allChanges = model.versions.map(
    ({ revision, key, kv }) => `${revision} ${key} ${kv === null ? 'deleted' : 'put'}`,
  );
  const after = (list: string[]) =>
    list.filter(line => Number(line.split(' ')[0]) >= model.compacted);
  for (const [i, machine] of machines.entries()) {
    expect(changes[i]).toEqual(allChanges);
    const from = Math.max(1, model.compacted);
    expect(replayed(machine, from)).toEqual(after(allChanges));
    while (!machine.sweep(100));
  }
  // Swept clean, the tables themselves are equal, whenever each machine has swept before.
  const images = await Promise.all(machines.map(imageOf));
  expect(images[0]!.equals(images[1]!)).toBe(true);
}
