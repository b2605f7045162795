// A client that reaches no instance, and has the service's store. In virtual time.

import { expect, test } from 'vitest';
import { noMachine } from '../../../src/library/node/interfaces/no-machine.ts';
import { isHeld } from '../../../src/shared/coordination/locks/lock.ts';
import { JournaledService } from './leased-service.ts';
import { Sum } from './virtual-service.ts';

test("uses maps, locks and schedules without the service's machine, also across a deploy", async () => {
  const service = new JournaledService();
  const versioned = () => ({
    machine: Object.assign(new Sum(), {
      commandVersion: 2,
      snapshotReadableFrom: 2,
      versionOf: () => 2,
    }),
  });
  const [old] = await service.cluster(1, versioned());
  const held = await service.done(old.lock('a'));
  await service.clock.advance(5000);
  const client = await service.storeClient({ machine: noMachine() as never });
  await service.done(old.map('m').set('k', 1));
  expect(await service.done(client.map('m').get('k'))).toBe(1);
  const waiting = client.lock('a');
  await service.done(old.propose(1));
  await service.done(client.schedules.upsert('one', { handler: 'mail', cron: '0 0 1 1 *' }));
  await service.done(held.release());
  const lock = await service.done(waiting);
  const [next] = await service.cluster(1, versioned());
  await service.done(old.close());
  await service.clock.advance(15_000);
  await service.done(client.map('m').set('k', 2));
  expect([await service.done(next.map('m').get('k')), isHeld(lock)]).toEqual([2, true]);
  expect(await service.done(client.schedules.list())).toMatchObject([{ name: 'one' }]);
  expect(client.health()).toMatchObject({ isReady: true, verdict: 'healthy' });
});

test('says why it waits, and never takes the lease', async () => {
  const service = new JournaledService();
  const client = await service.storeClient();
  await expect(service.done(client.propose(1))).rejects.toThrow('Start the service first');
  service.store.fault = 'down';
  await expect(service.done(client.propose(1))).rejects.toThrow('the store fails: it is down');
  service.store.fault = null;
  const [holder] = await service.cluster(1);
  expect(await service.done(client.propose(1))).toBe(1);
  await service.done(holder.kill());
  const { lease } = service.store;
  await service.clock.advance(30_000);
  expect([service.store.lease, client.health().verdict]).toEqual([lease, 'unavailable']);
});
