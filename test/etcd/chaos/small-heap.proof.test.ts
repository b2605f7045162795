// Members with little memory. What one command may change has no bound; what it takes to apply it has.

import { afterAll, beforeAll, expect, test } from 'vitest';
import { EtcdClient } from '../../../src/etcd/client/client.ts';
import { op, prefixRange } from '../../../src/etcd/client/operations.ts';
import { until } from '../../support/process-wait.ts';
import { ProcessCluster } from '../../support/processes.ts';

const HEAP_MB = 100;
/** All changes of their deletion at once would take more than the heap. */
const KEYS = 125_000;
const KEYS_A_TXN = 125;
const WRITERS = 8;

let cluster: ProcessCluster;
let client: EtcdClient;

beforeAll(async () => {
  cluster = await ProcessCluster.start({ nodeFlags: () => [`--max-old-space-size=${HEAP_MB}`] });
  client = new EtcdClient({ endpoints: cluster.endpoints, deadlineMs: 20_000 });
});

afterAll(async () => {
  client?.close();
  await cluster?.stop();
});

async function fill(): Promise<void> {
  let next = 0;
  const write = async () => {
    for (let first = next; first < KEYS; first = next) {
      next += KEYS_A_TXN;
      const success = Array.from({ length: KEYS_A_TXN }, (_, i) =>
        op.put(`many/${first + i}`, 'v'),
      );
      await client.txn({ success });
    }
  };
  await Promise.all(Array.from({ length: WRITERS }, write));
}

async function countOn(endpoint: string): Promise<number> {
  const only = new EtcdClient({ endpoints: [endpoint] });
  try {
    const options = { countOnly: true, serializable: true };
    return (await only.range(prefixRange(''), options)).count;
  } finally {
    only.close();
  }
}

test('a deletion of very many keys ends no member', { timeout: 180_000 }, () =>
  cluster.explain(async () => {
    await client.put('kept', 'v');
    await fill();
    // It may take longer than a request may; then it is done all the same.
    await client.delete(prefixRange('many/')).catch(() => {});
    for (const [number, member] of cluster.members.entries()) {
      const endpoint = cluster.endpoints[number]!;
      const isDone = async () => (await countOn(endpoint)) === 1;
      await until(`member ${number} has deleted them`, isDone, 60_000);
      expect(member.isRunning).toBe(true);
    }
  }),
);
