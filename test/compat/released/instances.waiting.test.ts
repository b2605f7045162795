// Instances roll from the last release to today's build while all of them write.

import { beforeAll, describe, expect, test } from 'vitest';
import { WIRE_VERSION } from '../../../src/core/engine/wire/message.ts';
import * as present from '../../../src/library/entry/index.ts';
import { pause } from '../../support/process-wait.ts';
import { IS_PROOF, sampledInCi } from '../../support/proof.ts';
import { hasHistory, LAST_RELEASE } from '../../support/released.ts';
import { load, type Release } from './starters.ts';
import { WAIT, WrittenService } from './written-service.ts';

const TODAY = { release: present };
const THREE = [0, 1, 2];
const STEP = /writes no journal.*0\.13 .*without checkpoint\.requireLease: false.*first/;

async function finishesUpgrade({ nodes }: WrittenService): Promise<void> {
  const formats = (): number[] => [...new Set([...nodes.values()].map(one => one.clusterFormat))];
  await expect.poll(formats, WAIT).toEqual([WIRE_VERSION]);
}

async function waitsAndNamesTheStep(service: WrittenService, i: number): Promise<void> {
  const node = await service.open(i, TODAY);
  await expect.poll(() => node.health().problem, WAIT).toMatch(STEP);
  // Longer than a takeover would take.
  await pause(6000);
  expect([node.health().isReady, node.cluster, service.acknowledgedBy(i)]).toEqual([false, 0, 0]);
}

describe.runIf(hasHistory())('instances of the last release', { timeout: 300_000 }, () => {
  let older: Release;

  beforeAll(async () => {
    older = await load(LAST_RELEASE);
  }, 120_000);

  test.each(sampledInCi(['none', 'shared'] as const, store => store === 'shared'))(
    'roll forth and back with the store %s',
    async store => {
      const service = await WrittenService.create(3, store);
      await service.start(THREE, { release: older });
      await service.roll({ ...TODAY, finishUpgrade: false });
      await service.roll({ release: older });
      await service.roll(TODAY);
      await finishesUpgrade(service);
      await service.expectNoLoss();
      if (store === 'none') return;
      await service.killAll();
      await service.start(THREE, TODAY);
      await service.expectNoLoss();
    },
  );

  if (IS_PROOF)
    test('roll with stateOnEveryInstance: false, and their guests get the state', async () => {
      const service = await WrittenService.create(6, 'none');
      const guests = { release: older, stateOnEveryInstance: false };
      await service.start(THREE, guests);
      await service.start([3], guests);
      await service.start([4, 5], guests);
      const guestCount = (i: number): number =>
        service.nodes.get(i)!.instances.filter(({ isGuest }) => isGuest).length;
      expect(guestCount(0)).toBe(2);
      await service.close(0);
      await service.start([0], TODAY);
      const added = service.nodes.get(0)!;
      expect(added.instances).toContainEqual(
        expect.objectContaining({ id: added.id, isGuest: false }),
      );
      await service.roll(TODAY);
      await finishesUpgrade(service);
      expect(guestCount(0)).toBe(0);
      await service.expectNoLoss();
    });

  describe('with requireLease: false', () => {
    test.each(sampledInCi(['shared', 'isolated'] as const, store => store === 'shared'))(
      'keep a new instance waiting until they run without the option, with the store %s',
      async store => {
        const service = await WrittenService.create(4, store);
        await service.start(store === 'shared' ? THREE : [0], {
          release: older,
          requireLease: false,
        });
        await waitsAndNamesTheStep(service, 3);
        await service.writesOn(0);
        await service.close(3);
        await service.roll({ release: older });
        await service.start([3], TODAY);
        await service.roll(TODAY);
        await service.expectNoLoss();
        await service.killAll();
        await service.start(THREE, TODAY);
        await service.expectNoLoss();
      },
    );

    test('roll at once if their store has no lease', async () => {
      const service = await WrittenService.create(3, 'shared');
      await service.start(THREE, { release: older, requireLease: false, isBare: true });
      await service.roll(TODAY);
      await service.killAll();
      await service.start(THREE, TODAY);
      await service.expectNoLoss();
    });

    if (IS_PROOF)
      test('leave all their writes to the waiting instances when they stop', async () => {
        const service = await WrittenService.create(6, 'shared');
        await service.start(THREE, { release: older, requireLease: false });
        await Promise.all([3, 4, 5].map(i => waitsAndNamesTheStep(service, i)));
        await Promise.all(THREE.map(i => service.close(i)));
        for (const i of [3, 4, 5]) await service.writesOn(i);
        await service.expectNoLoss();
      });

    if (IS_PROOF)
      test('leave a store that opens after their crash', async () => {
        const service = await WrittenService.create(1, 'isolated');
        await service.start([0], { release: older, requireLease: false });
        const old = service.nodes.get(0)!;
        await old.map('saved').set('k', 'kept');
        // A save that is in progress may lack the write.
        const { checkpoints } = old.metrics();
        await expect.poll(() => old.metrics().checkpoints, WAIT).toBeGreaterThan(checkpoints + 1);
        await service.killAll();
        await service.start([0], TODAY);
        expect(await service.nodes.get(0)!.map('saved').get('k')).toBe('kept');
      });
  });
});
