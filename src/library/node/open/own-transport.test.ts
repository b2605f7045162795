import { expect, test } from 'vitest';
import type { TransportKind } from '../../../core/replica/kinds.ts';
import { createNode, memoryStorage } from '../../entry/index.ts';

test('a transport without guard() and ask() is refused, with the step for its cluster', async () => {
  const transport = { create: () => ({}) } as unknown as TransportKind;
  const options = { id: 1, peers: { 1: 'a:1' }, storage: memoryStorage(), transport };
  await expect(createNode(options)).rejects.toThrow(/lacks guard\(\) or ask\(\).*recoverCluster/);
});
