import { expect, test } from 'vitest';
import { Store } from '../../../../test/library/instances/memory-store.ts';
import { VirtualClock } from '../../../../test/support/virtual-clock.ts';
import { pause } from '../../../core/base/clock.ts';
import { noMachine } from '../../node/interfaces/no-machine.ts';
import { TypedMachine } from '../../node/machine/typed-machine.ts';
import type { CheckpointStore } from '../../stores/checkpoint-options.ts';
import { Checkpoints } from './checkpoints.ts';

const LOAD_MS = 500;

test('a wait for the running save ends with it, also if it began while a conflict was being examined', async () => {
  const clock = new VirtualClock();
  const machine = new TypedMachine(noMachine());
  machine.commit({ index: 1, term: 1 }, new Map());
  let loads = 0;
  const store: CheckpointStore = {
    ...new Store().connect(),
    save: async () => false,
    async load() {
      loads += 1;
      await pause(clock, LOAD_MS);
      return null;
    },
  };
  const host = {
    clock,
    machine,
    service: 's',
    log() {},
    alarm() {},
    raiseTokens() {},
    cluster: () => ({ cluster: 1, formats: 7 }),
    holdsLease: () => true,
    saving: () => () => {},
  };
  const checkpoints = new Checkpoints(host, { store });
  checkpoints.tick(true, 0);
  // The first load looks for a later state of the same cluster.
  await clock.until(() => loads === 2);
  let hasEnded = false;
  void checkpoints.runningSave()!.then(() => (hasEnded = true));
  await clock.advance(LOAD_MS + 1);
  expect([checkpoints.runningSave(), hasEnded]).toEqual([null, true]);
});
