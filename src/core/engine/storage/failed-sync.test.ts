// After a failed sync, Linux keeps the new bytes visible and counts their pages as clean, so no later sync writes them.
// Whatever a restart reads there must be written again before anything relies on it.

import { expect, test } from 'vitest';
import { FIXED_SCRIPT, open, Witness } from '../../../../test/core/conformance/crash-scripts.ts';
import {
  append,
  digest,
  entries,
  FIRST_STATE,
  hardState,
  IDENTITY,
  image,
  snapshotAt,
} from '../../../../test/core/conformance/storage-fixtures.ts';
import { StorageError } from './log-store.ts';
import { MemoryDisk } from './memory/disk.ts';
import { openLogStore } from './open.ts';

const OPTIONS = FIXED_SCRIPT.options;
const EIO = new StorageError('IO', 'EIO');

/** Runs the script with a fault at its sync of this number. Returns null if it has fewer. */
async function failAt(number: number): Promise<{ disk: MemoryDisk; witness: Witness } | null> {
  const disk = new MemoryDisk();
  const witness = new Witness();
  let syncs = 0;
  disk.fault = ({ kind, length }) => {
    if ((kind !== 'sync' && kind !== 'writeAndSync') || ++syncs !== number) return null;
    return { kind: 'fail', error: EIO, writtenBytes: length };
  };
  await FIXED_SCRIPT.run(disk, witness).catch(error => expect(error.message).toContain('EIO'));
  disk.killProcess();
  disk.fault = null;
  return syncs < number ? null : { disk, witness };
}

test('whichever sync fails, all that the next start reads and acknowledges survives a power loss', async () => {
  let number = 1;
  for (let run = await failAt(number); run !== null; run = await failAt(++number)) {
    const { disk, witness } = run;
    const store = await open(disk, OPTIONS);
    expect(witness.isLegal(image(store.recovered)), `sync ${number}`).toBe(true);
    if (store.recovered === null) await store.bootstrap(FIRST_STATE);
    const { snapshot, entries: held, hardState: before } = store.recovered ?? FIRST_STATE;
    const next = (held.at(-1)?.index ?? snapshot.last.index) + 1;
    const term = before.currentTerm + 5;
    const more = entries(next, next, term);
    await append(store, { hardState: hardState(term, 1), entries: more });
    disk.crash({ unsynced: 'lost' });
    const again = await open(disk, OPTIONS);
    expect(digest(again.recovered!.entries), `sync ${number}`).toBe(digest([...held, ...more]));
  }
  expect(number).toBeGreaterThan(20);
});

test('a part of a peer’s snapshot whose sync has failed is written again when it is resumed', async () => {
  const meta = snapshotAt(9, 1);
  const peer = await openLogStore({ disk: new MemoryDisk(), identity: { ...IDENTITY, nodeId: 1 } });
  const own = await peer.createSnapshot(meta);
  await own.write(new Uint8Array(5000).fill(7));
  await own.finish();
  const reader = (await peer.openSnapshot(meta))!;
  const disk = new MemoryDisk();
  const part = await (await open(disk, OPTIONS)).receiveSnapshot(1, meta);
  await part.write(await reader.read(0, reader.size));
  disk.fault = ({ kind }) => (kind === 'sync' ? { kind: 'fail', error: EIO } : null);
  await expect(part.finish()).rejects.toThrow('EIO');
  disk.killProcess();
  disk.fault = null;
  const again = await (await open(disk, OPTIONS)).receiveSnapshot(1, meta);
  expect(again.offset).toBe(reader.size);
  await again.finish();
  disk.crash({ unsynced: 'lost' });
  const found = (await (await open(disk, OPTIONS)).openSnapshot(meta))!;
  let bytes = 0;
  for await (const piece of found.content()) bytes += piece.length;
  expect(bytes).toBe(5000);
});
