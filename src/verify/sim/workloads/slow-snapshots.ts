// Delays the first read of some snapshots, so that commands change the state while the snapshot is written. A simulated
// state is too small for that to happen by itself. The content must equal that of a snapshot that was read at once.

import { concatBytes } from '../../../core/base/bytes.ts';
import { type Clock, pause } from '../../../core/base/clock.ts';
import type { Machine } from '../../../core/engine/driver/machine.ts';
import { compareBytes } from '../../../etcd/kv/bytes.ts';
import { readImage, takeNames } from '../../../library/node/formats/machine-image.ts';
import type { Judge } from '../oracles/judge.ts';
import type { Prng } from '../time/prng.ts';

const DELAYED_SHARE = 0.3;
const DELAY_MS = [5, 600] as const;

export interface SlowSnapshotParts {
  readonly node: number;
  readonly clock: Clock;
  readonly judge: Judge;
  readonly chance: Prng;
  /** False in a run without faults, and in the liveness phase. */
  mayDelay(): boolean;
}

export function slowDownSnapshots(machine: Machine, parts: SlowSnapshotParts): void {
  const { node, clock, judge, chance } = parts;
  const snapshot = machine.snapshot.bind(machine);
  machine.snapshot = () => {
    const image = snapshot();
    if (!parts.mayDelay() || !chance.chance(DELAYED_SHARE)) return image;
    const atOnce = bytesOf(snapshot().content());
    async function* content(): AsyncGenerator<Uint8Array, void> {
      const expected = await atOnce;
      await pause(clock, chance.logUniform(...DELAY_MS));
      const written = await bytesOf(image.content());
      const changed =
        compareBytes(expected, written) === 0 ? [] : await differing(expected, written);
      judge.check('snapshotIsolated', node, changed.length === 0, () => {
        return `the snapshot of entry ${image.last.index} has later changes in: ${changed.join(', ')}`;
      });
      for (const kind of await differing(written, await bytesOf(snapshot().content())))
        judge.mark(`changedDuringSnapshot.${kind}`);
      yield written;
    }
    return { last: image.last, content };
  };
}

async function bytesOf(content: AsyncIterable<Uint8Array>): Promise<Uint8Array> {
  const pieces: Uint8Array[] = [];
  for await (const piece of content) pieces.push(piece);
  return concatBytes(pieces);
}

/** The kinds of state in which two images differ. */
async function differing(one: Uint8Array, other: Uint8Array): Promise<string[]> {
  const a = await partsOf(one);
  const b = await partsOf(other);
  const isEqual = (name: string) =>
    a.has(name) && b.has(name) && compareBytes(a.get(name)!, b.get(name)!) === 0;
  const names = [...a.keys(), ...b.keys()].filter(name => !isEqual(name));
  return [...new Set(names.map(name => name.split('/')[0]!))];
}

/** The named values of an image, and the user's state as `machine`. */
async function partsOf(image: Uint8Array): Promise<Map<string, Uint8Array>> {
  const frames = readImage(
    (async function* () {
      yield image;
    })(),
  );
  const { names, frame } = await takeNames(frames);
  const state = [frame.bytes];
  for await (const { bytes } of frames) state.push(bytes);
  return names.set('machine', concatBytes(state));
}
