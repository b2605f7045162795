import { expect, test } from 'vitest';
import { joinCluster } from '../../entry/index.ts';
import { NodeSource } from './node-source.ts';

test('a client does not claim to be fetching the maps', async () => {
  await using node = await joinCluster({
    name: 'a',
    role: 'client',
    peers: '/no/such/peers',
    logger: {},
  });
  const { reads } = new NodeSource(node as never).calls(false);
  await expect(reads.maps!({} as never)).rejects.toThrow('is a client');
});
