import { setImmediate } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, test } from 'vitest';
import { PackedEntries } from './packed-entries.ts';
import type { Entry } from './types.ts';

function largeEntry(index: number): Entry {
  const data = new Uint8Array(64 * 1024);
  return { term: 1, index, kind: 'command', data, session: 0, sequence: 0, config: null };
}

test('drop() frees large entries before the rest of their block', async () => {
  const packed = new PackedEntries();
  packed.append(Array.from({ length: 64 }, (_, i) => largeEntry(i + 1)));
  const entries = Array.from({ length: 64 }, (_, i) => new WeakRef(packed.at(i)!));

  packed.drop(20);
  packed.drop(42);
  // A WeakRef keeps its target until the end of the turn.
  await setImmediate();
  setFlagsFromString('--expose-gc');
  const gc = runInNewContext('gc');
  const living = () => {
    gc();
    return entries.flatMap(entry => entry.deref()?.index ?? []);
  };

  // While V8 optimizes a function in the background, it can keep a dropped block alive.
  await expect.poll(living, { timeout: 4000 }).toEqual([63, 64]);
  expect([packed.length, packed.at(0)?.index, packed.lengthAt(1)]).toEqual([2, 63, 64 * 1024]);
});
