// Exhaustive: each script of crash-scripts.ts is cut off before and after every single disk operation, and loses unsynced
// changes. Then the store recovers, and that recovery is cut off at some operation too.

import { describe, expect, test } from 'vitest';
import {
  contentOf,
  FIXED_SCRIPT,
  open,
  type Script,
  seededScript,
  Witness,
} from '../../../../test/core/conformance/crash-scripts.ts';
import {
  append,
  batch,
  digest,
  entries,
  FIRST_STATE,
  hardState,
  image,
  seededRandom,
  snapshotAt,
} from '../../../../test/core/conformance/storage-fixtures.ts';
import { sampledInCi, seedRange } from '../../../../test/support/proof.ts';
import { seedsIn } from '../../../../test/support/storm-seeds.ts';
import { crc32c } from '../wire/crc32c.ts';
import { StorageError } from './log-store.ts';
import type { LossModel } from './memory/disk.ts';
import { type DiskOp, MemoryDisk } from './memory/disk.ts';
import type { FileLogStore } from './open.ts';

/** The disk and what was promised at one moment of the script. */
interface Moment {
  readonly script: Script;
  readonly where: string;
  readonly disk: MemoryDisk;
  readonly witness: Witness;
}

/** All moments at which the process can die: before each operation and after its effect. */
async function moments(script: Script): Promise<Moment[]> {
  const disk = new MemoryDisk();
  const witness = new Witness();
  const result: Moment[] = [];
  const note = (where: string) => {
    result.push({ script, where, disk: disk.clone(), witness: witness.freeze() });
  };
  disk.fault = op => {
    note(`before ${op.number} (${op.kind} ${op.path})`);
    return null;
  };
  disk.schedule = (complete, op) => {
    void Promise.resolve().then(() => {
      complete();
      // Done on the disk, but nobody has heard of it yet: promises resolve later.
      note(`after ${op.number} (${op.kind} ${op.path})`);
    });
  };
  await script.run(disk, witness);
  return result;
}

function fingerprint(disk: MemoryDisk, witness: Witness): string {
  const files = disk.files().map(path => `${path}:${crc32c(disk.peek(path)!)}`);
  return [witness.acknowledged, witness.images.length, witness.snapshots.length, ...files].join(
    ' ',
  );
}

const LOSSES: readonly [name: string, loss: (seed: number) => LossModel][] = [
  ['all unsynced changes are lost', () => ({ unsynced: 'lost' })],
  ['no unsynced change is lost', () => ({ unsynced: 'kept' })],
  ['the last write is torn', seed => ({ unsynced: 'tornTail', random: seededRandom(seed) })],
  ['any part is lost', seed => ({ unsynced: 'random', random: seededRandom(seed) })],
];

/** Recovery, then one more batch, then recovery again: old bytes must not come back to life. */
async function checkRecovery({ script, disk, witness, where }: Moment): Promise<void> {
  disk.fault = null;
  const store = await open(disk, script.options);
  const found = image(store.recovered);
  if (!witness.isLegal(found)) {
    expect.fail(
      `${where}: recovered ${JSON.stringify(found)}, acknowledged ${witness.acknowledged}`,
    );
  }
  await checkSnapshots(store, witness, where);
  if (store.recovered === null) return store.close();
  const { snapshot, entries: held } = store.recovered;
  const next = (held.at(-1)?.index ?? snapshot.last.index) + 1;
  const term = store.recovered.hardState.currentTerm + 5;
  const more = { hardState: hardState(term, 1), entries: entries(next, next, term) };
  await append(store, more);
  disk.crash({ unsynced: 'lost' });
  const again = await open(disk, script.options);
  expect(digest(again.recovered!.entries), where).toBe(digest([...held, ...more.entries]));
  await again.close();
}

/** Each finished snapshot is there, and the newest file is whole even if its writer has not heard of that. */
async function checkSnapshots(store: FileLogStore, witness: Witness, where: string): Promise<void> {
  for (const meta of [...witness.snapshots, store.newestSnapshot ?? []].flat()) {
    const reader = await store.openSnapshot(meta);
    if (reader === null) expect.fail(`${where}: the snapshot at ${meta.last.index} is missing`);
    const parts: Uint8Array[] = [];
    for await (const part of reader.content()) parts.push(part);
    expect(Buffer.concat(parts).equals(contentOf(meta)), where).toBe(true);
    await reader.close();
  }
}

/** Returns the number of different states that the crashes have left. */
async function crashAtEachMoment(
  script: Script,
  lossOf: (seed: number) => LossModel,
): Promise<number> {
  const seen = new Set<string>();
  for (const [i, moment] of (await moments(script)).entries()) {
    moment.disk.crash(lossOf(i));
    const print = fingerprint(moment.disk, moment.witness);
    if (seen.has(print)) continue;
    seen.add(print);
    await checkRecovery({ ...moment, disk: moment.disk.clone() });
    await crashDuringRecovery(moment, lossOf, i);
  }
  return seen.size;
}

describe('recovery has all that was acknowledged, after a crash at any operation', () => {
  // The script with seed 3 has the last kind of loss.
  test.each(sampledInCi(LOSSES, (_, i) => i === 0 || i === 2))(
    'of the fixed script, if %s',
    async (_, lossOf) => {
      expect(await crashAtEachMoment(FIXED_SCRIPT, lossOf)).toBeGreaterThan(50);
    },
  );

  test.each(seedsIn(seedRange({ ci: '3', proof: '1-4' })))(
    'of the script with seed %i',
    async seed => {
      const [, lossOf] = LOSSES[seed % LOSSES.length]!;
      expect(await crashAtEachMoment(seededScript(seed), lossOf)).toBeGreaterThan(50);
    },
  );
});

// Without a crash at each operation, many more scripts fit into the same time.
test.each(seedsIn(seedRange({ ci: '1-10', proof: '1-100' })))(
  'the script with seed %i leaves a log that opens whole',
  async seed => {
    const moment = {
      script: seededScript(seed),
      disk: new MemoryDisk(),
      witness: new Witness(),
      where: 'at the end',
    };
    await moment.script.run(moment.disk, moment.witness);
    await checkRecovery(moment);
  },
);

/** Cuts recovery off at one of its operations, another one each time, and recovers again. */
async function crashDuringRecovery(
  moment: Moment,
  lossOf: (seed: number) => LossModel,
  seed: number,
): Promise<void> {
  const { script, disk, where } = moment;
  const number = 1 + (seed % 37);
  let halted = false;
  await new Promise<void>((resolve, reject) => {
    disk.fault = op => {
      if (op.number !== number) return null;
      halted = true;
      resolve();
      return { kind: 'halt', applied: seed % 2 === 0 };
    };
    open(disk, script.options).then(() => resolve(), reject);
  });
  if (halted) disk.crash(lossOf(seed));
  else disk.killProcess();
  await checkRecovery({ ...moment, where: `${where}, then operation ${number} of recovery` });
}

test('a full disk at any operation stops the log and loses nothing acknowledged', async () => {
  const script = FIXED_SCRIPT;
  const writing = /^(open|makeDir|write|writeAndSync|allocate)$/;
  const numbers: number[] = [];
  const note = (op: DiskOp) => {
    if (writing.test(op.kind)) numbers.push(op.number);
    return null;
  };
  await script.run(new MemoryDisk({ fault: note }), new Witness());
  expect(numbers.length).toBeGreaterThan(60);
  for (const number of numbers) {
    const disk = new MemoryDisk();
    const witness = new Witness();
    const random = seededRandom(number);
    disk.fault = op => {
      if (op.number < number || !writing.test(op.kind)) return null;
      const error = new StorageError('FULL', 'no space');
      return { kind: 'fail', error, writtenBytes: Math.floor(random() * op.length) };
    };
    const outcome = await script.run(disk, witness).then(
      () => null,
      error => error,
    );
    if (outcome !== null) expect(outcome).toMatchObject({ name: 'StorageError', code: 'FULL' });
    disk.fault = null;
    disk.crash({ unsynced: 'random', random });
    await checkRecovery({ script, disk, witness, where: `disk full from operation ${number}` });
  }
});

test('after a failed write or sync nothing is ever acknowledged again', async () => {
  const disk = new MemoryDisk();
  const store = await open(disk, FIXED_SCRIPT.options);
  await store.bootstrap(FIRST_STATE);
  await append(store, { entries: entries(1, 2, 1) });
  let failures = 0;
  disk.fault = op => {
    if (op.kind !== 'writeAndSync' || failures++ > 0) return null;
    return { kind: 'fail', error: new StorageError('IO', 'EIO'), writtenBytes: op.length };
  };
  const outcomes: string[] = [];
  const note = (name: string) => (error: Error | null) => {
    outcomes.push(`${name} ${error === null ? 'durable' : 'failed'}`);
  };
  store.append(batch({ entries: entries(3, 3, 1) }), note('first'));
  await Promise.resolve();
  store.append(batch({ entries: entries(4, 4, 1) }), note('second'));
  await expect(append(store, { entries: entries(5, 5, 1) })).rejects.toThrow('EIO');
  // The disk is healthy again by now; the store must not be.
  await expect(append(store, { entries: entries(6, 6, 1) })).rejects.toThrow('EIO');
  await expect(store.compact(snapshotAt(1, 1))).rejects.toThrow('EIO');
  expect(outcomes).toEqual(['first failed', 'second failed']);
  expect(failures).toBe(1);
  await store.close();
});
