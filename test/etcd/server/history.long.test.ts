import { expect, test } from 'vitest';
import { EtcdClient } from '../../../src/etcd/client/client.ts';
import { until } from '../../support/process-wait.ts';
import { ProcessCluster } from '../../support/processes.ts';

test('old history goes by itself where a server is told so', async () => {
  const cluster = await ProcessCluster.start({
    size: 1,
    flags: ['--auto-compaction-retention=1s'],
  });
  try {
    await using client = new EtcdClient({ endpoints: cluster.endpoints });
    const { header } = await client.put('key', 'old');
    await client.put('key', 'new');
    const isGone = () =>
      client.get('key', { revision: Number(header!.revision) }).then(
        () => false,
        error => /compacted/.test(String(error)),
      );
    await until('the old revision is gone', isGone);
    expect(new TextDecoder().decode((await client.get('key'))!.value)).toBe('new');
  } finally {
    await cluster.stop();
  }
}, 30_000);
