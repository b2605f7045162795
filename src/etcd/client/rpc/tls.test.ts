import { expect, test } from 'vitest';
import { EtcdClient } from '../client.ts';

test('a certificate that can not be used fails the call in words, and is read again for the next one', async () => {
  let reads = 0;
  const tls = {
    get cert(): string {
      reads += 1;
      return 'no certificate';
    },
    key: 'no key',
  };
  await using client = new EtcdClient({ endpoints: ['https://127.0.0.1:1'], tls, deadlineMs: 300 });
  for (const attempt of [1, 2]) {
    const call = client.get('key');
    await expect(call).rejects.toMatchObject({ name: 'ClientError' });
    await expect(call).rejects.toThrow(/certificate.* can't be used/);
    expect(reads).toBeGreaterThanOrEqual(attempt);
  }
});
