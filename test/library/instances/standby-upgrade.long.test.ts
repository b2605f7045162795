// The end of an upgrade beside standbys, in virtual time. Real releases meet in test/compat/released.

import { expect, onTestFinished, test, vi } from 'vitest';
import { FORMATS_MIN, WIRE_VERSION } from '../../../src/core/engine/wire/message.ts';
import { Mailboxes } from '../../../src/library/instances/standby/mailboxes.ts';
import { JournaledService } from './leased-service.ts';

/** Lets the standbys that hold the upgrade send the header of release 0.8. */
function hideReleases(): void {
  const { send } = Mailboxes.prototype;
  const spy = vi.spyOn(Mailboxes.prototype, 'send');
  spy.mockImplementation(function (this: Mailboxes, mailbox, { header, data }) {
    const hidden = 'holdsUpgrade' in header && { reads: undefined, holdsUpgrade: undefined };
    return send.call(this, mailbox, { header: { ...header, ...hidden } as never, data });
  });
  onTestFinished(() => spy.mockRestore());
}

async function afterTakeover() {
  const service = new JournaledService();
  const [old] = await service.cluster(1, { finishUpgrade: false });
  await service.done(old.propose(1));
  await service.done(old.close());
  const [holder] = await service.cluster(1);
  return { service, holder };
}

test.each([
  ['runs an older release', hideReleases],
  ['has finishUpgrade: false', () => {}],
])('an upgrade waits for a standby that %s, until that falls silent', async (_, setUp) => {
  setUp();
  const { service, holder } = await afterTakeover();
  await service.clock.advance(20_000);
  const [standby] = await service.cluster(1, { finishUpgrade: false });
  await service.clock.advance(90_000);
  expect(await service.done(standby.propose(1))).toBe(2);
  await service.done(standby.kill());
  await service.clock.advance(25_000);
  expect(holder.clusterFormat).toBe(FORMATS_MIN);
  await service.clock.advance(10_000);
  expect(holder.clusterFormat).toBe(WIRE_VERSION);
});

test('an updated standby does not delay an upgrade, and learns the new format', async () => {
  const { service, holder } = await afterTakeover();
  const [standby] = await service.cluster(1);
  await service.clock.advance(35_000);
  expect(await service.done(standby.propose(1))).toBe(2);
  expect([holder.clusterFormat, standby.clusterFormat]).toEqual([WIRE_VERSION, WIRE_VERSION]);
});

test('a standby does not count as silent while the leader cannot read its calls', async () => {
  const { service, holder } = await afterTakeover();
  const take = vi.spyOn(Mailboxes.prototype, 'take').mockRejectedValue(new Error('down'));
  await service.clock.advance(60_000);
  take.mockRestore();
  await service.clock.advance(10_000);
  expect(holder.clusterFormat).toBe(FORMATS_MIN);
});
