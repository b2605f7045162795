// A directory store of cluster format 7, as two killed processes left it. Its checkpoint has the first command and an
// inherited lock. The other writes are only in its journal.

import { expect, test } from 'vitest';
import {
  backupDirectory,
  createNode,
  objectMachine,
  tcpTransport,
} from '../../../src/library/entry/index.ts';
import { freePorts } from '../../support/process-ports.ts';
import { Sample } from '../../support/stored/samples.ts';

test('a store with a journal of format 1 opens whole', async () => {
  using sample = new Sample('journal-1', 'checkpoint');
  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  await using node = await createNode({
    cluster: 'sample',
    instances: [address],
    address,
    anyReplicaCount: true,
    machine: objectMachine({
      state: { cents: 0 },
      commands: { deposit: (state, { cents }: { cents: number }) => (state.cents += cents) },
    }),
    transport: tcpTransport(),
    checkpoint: { store: backupDirectory(sample.directory) },
  });
  await node.ready;
  expect(await node.propose({ type: 'deposit', cents: 5 }, { key: 'first' })).toBe(5);
  expect(await node.propose({ type: 'deposit', cents: 7 }, { key: 'second' })).toBe(12);
  expect(await node.read(({ state }) => state.cents)).toBe(12);
  expect(await node.map('settings').get('currency')).toBe('EUR');
  expect(await node.schedules.list()).toMatchObject([{ name: 'reminder', handler: 'mail' }]);
  await expect(node.lock('held', { waitMs: 0 })).rejects.toMatchObject({ code: 'LOCK_HELD' });
});
