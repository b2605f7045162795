// A quota that is filled again and again. What is deleted and compacted makes room by itself, on all
// members; what does not fit is refused, and nothing that was acknowledged is lost.

import { afterAll, beforeAll, expect, test } from 'vitest';
import { EtcdClient } from '../../../src/etcd/client/client.ts';
import { prefixRange } from '../../../src/etcd/client/operations.ts';
import { until } from '../../support/process-wait.ts';
import { ProcessCluster } from '../../support/processes.ts';

const QUOTA_BYTES = 4 * 1024 * 1024;
const VALUE = 'v'.repeat(32 * 1024);
const ROUNDS = 10;
/** Much more than the quota has room for. */
const WRITES_MAX = 1000;

let cluster: ProcessCluster;
let client: EtcdClient;

beforeAll(async () => {
  cluster = await ProcessCluster.start({ flags: ['--quota-backend-bytes', String(QUOTA_BYTES)] });
  client = new EtcdClient({ endpoints: cluster.endpoints });
});

afterAll(async () => {
  client?.close();
  await cluster?.stop();
});

/** Returns how many writes there was room for. */
async function fill(round: number): Promise<number> {
  for (let i = 0; i < WRITES_MAX; i++) {
    const refusal = await client.put(`${round}/${i}`, VALUE).then(
      () => null,
      (error: Error) => error.message,
    );
    if (refusal === null) continue;
    expect(refusal).toContain('mvcc: database space exceeded');
    return i;
  }
  throw new Error(`${WRITES_MAX} writes did not fill the quota`);
}

test('a quota is filled, emptied and filled again, ten times', { timeout: 120_000 }, () =>
  cluster.explain(async () => {
    await client.put('kept', 'from the beginning');
    for (let round = 0; round < ROUNDS; round++) {
      const written = await fill(round);
      expect(written, `round ${round}`).toBeGreaterThan(50);
      const { deleted, header } = await client.delete(prefixRange(`${round}/`));
      expect(deleted).toBe(written);
      await client.compact(header!.revision);
      for (const member of cluster.members.keys()) {
        await until(`member ${member} has room`, async () => {
          const { dbSizeInUse, errors } = await cluster.status(member);
          return dbSizeInUse < QUOTA_BYTES / 4 && errors.length === 0;
        });
      }
    }
    const [kept] = (await client.range('kept')).kvs;
    expect(new TextDecoder().decode(kept!.value)).toBe('from the beginning');
  }),
);
