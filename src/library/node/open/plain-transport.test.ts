import { expect, onTestFinished, test } from 'vitest';
import type { TransportKind, TransportRequest } from '../../../core/replica/kinds.ts';
import type { Transport } from '../../../core/transport/transport.ts';
import { createNode, MemoryNetwork, memoryStorage, memoryTransport } from '../../entry/index.ts';

/** Has the five methods that the first release asked for. */
function ownTransport(network: MemoryNetwork): TransportKind {
  const create = (request: TransportRequest): Omit<Transport, 'isUp'> => {
    const inner = memoryTransport(network).create(request);
    return {
      start: events => inner.start(events),
      setPeers: peers => inner.setPeers(peers),
      send: messages => inner.send(messages),
      links: () => inner.links(),
      close: () => inner.close(),
    };
  };
  return { create } as TransportKind;
}

test('nodes with a transport written for the first release found, restart and grow', async () => {
  const transport = ownTransport(new MemoryNetwork({ schedule: run => setImmediate(run) }));
  const peers = { 1: 'a:1', 2: 'b:1', 3: 'c:1' };
  const disks = [1, 2, 3, 4].map(() => memoryStorage());
  const warnings: string[] = [];
  const common = { peers, transport, heartbeatMs: 20, electionMs: 300 };
  const start = async (id: number, more = {}) => {
    const logger = { warn: (text: string) => void warnings.push(text) };
    const node = await createNode({ ...common, id, storage: disks[id - 1]!, logger, ...more });
    onTestFinished(() => node.close());
    return node;
  };
  const [first, , third] = await Promise.all([start(1), start(2), start(3)]);
  await first.map('m').set('key', 'kept');
  const fourth = await start(4, { join: true, peers: { ...peers, 4: 'd:1' } });
  await first.changeMembership([{ kind: 'addLearner', node: 4, address: 'd:1' }]);
  expect(await fourth.map('m').get('key')).toBe('kept');
  await third.close();
  expect(await (await start(3)).map('m').get('key')).toBe('kept');
  expect(warnings[0]).toContain('a node that lost its data is not recognised');
});
