import { expect, test } from 'vitest';
import type { InstanceCheckpoint } from '../../../library/stores/checkpoint-options.ts';
import { Prng } from '../time/prng.ts';
import { Process } from '../time/process.ts';
import { World } from '../time/world.ts';
import { SimCheckpoints } from './sim-checkpoints.ts';

// Otherwise the last save of a stopping instance can time out although the store has no fault.
test('no virtual time passes while the store reads a checkpoint', async () => {
  const world = new World();
  const process = new Process(world, 1, 0);
  const checkpoints = new SimCheckpoints(world, Prng.stream(1, 'store'));
  const times = new Set<number>();
  const version = { generation: 1, index: 1 };
  const checkpoint: InstanceCheckpoint = {
    ...version,
    cluster: 1,
    createdAt: new Date(0),
    isCurrent: false,
    async *[Symbol.asyncIterator]() {
      for (let i = 0; i < 1000; i++) {
        times.add(world.now);
        yield new Uint8Array(1);
      }
    },
  };
  const options = { keep: 1, signal: new AbortController().signal, replacesUpTo: version };
  process.requests = 1;
  const save = (): void => void checkpoints.for(process).save(checkpoint, options);
  for (let ms = 1; ms <= 1000; ms++)
    world.after(ms * 1000, 'check', null, () => process.enter(ms === 1 ? save : () => {}));
  await world.runUntil(1_000_000);
  expect([[...times], checkpoints.newest?.chunks.length]).toEqual([[1000], 1000]);
});
