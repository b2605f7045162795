import { mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { testDirectory } from '../../../../test/support/directories.ts';
import { concatBytes } from '../../../core/base/bytes.ts';
import { checkDurableMachine } from '../../../verify/testing/index.ts';
import { DurableStateMachine, devCluster } from '../../entry/index.ts';
import { jsonCodec } from '../interfaces/state-machine.ts';
import { parseRecords, RecordWriter } from './records.ts';

type Records = ReadonlyMap<string, Uint8Array | null>;

/** A counter in one file, which it rewrites at each flush. */
class FileCounter extends DurableStateMachine<number, number> {
  value = 0;
  protected records = new Map<string, Uint8Array>();
  protected committed = 0;
  #file = '';

  async open(directory: string | null) {
    mkdirSync(directory!, { recursive: true });
    this.#file = join(directory!, 'counter');
    writeFileSync(this.#file, '', { flag: 'a' });
    const stored = jsonCodec.decode(readFileSync(this.#file)) ?? [0, new Map()];
    [this.value, this.records] = stored as [number, Map<string, Uint8Array>];
    this.committed = this.value;
    return new Map(this.records);
  }

  apply(step: number): number {
    if (step === 0) throw new Error('zero');
    if (step === -1)
      throw Object.assign(new Error('no room'), { syscall: 'write', code: 'ENOSPC' });
    return (this.value += step);
  }

  commit(records: Records): void {
    this.committed = this.value;
    for (const [name, value] of records)
      value === null ? this.records.delete(name) : this.records.set(name, value);
  }

  async flush(): Promise<void> {
    writeFileSync(`${this.#file}.new`, jsonCodec.encode([this.committed, this.records]));
    renameSync(`${this.#file}.new`, this.#file);
  }

  exportState(): AsyncIterable<Uint8Array> {
    const { value } = this;
    return (async function* () {
      yield jsonCodec.encode(value);
    })();
  }

  async importState(bytes: AsyncIterable<Uint8Array>, records: ReadonlyMap<string, Uint8Array>) {
    const pieces = [];
    for await (const piece of bytes) pieces.push(piece);
    this.value = this.committed = jsonCodec.decode(concatBytes(pieces)) as number;
    this.records = new Map(records);
    await this.flush();
  }

  async close(): Promise<void> {}
}

const check = (Machine: typeof FileCounter) =>
  checkDurableMachine(
    {
      create: () => new Machine(),
      command: random => Math.floor(4 * random()),
      read: m => m.value,
    },
    { seeds: 2 },
  );

test('a durable machine applies each command once across restarts, and a failed disk stops the node', async () => {
  const dir = testDirectory();
  const options = { dir, machine: () => new FileCounter(), snapshotCount: 10, trailingEntries: 1 };
  await using cluster = await devCluster(1, options);
  for (let restarts = 0; restarts < 3; restarts++) {
    for (let i = 0; i < 7; i++) await cluster.propose(1);
    await cluster.kill(1);
    await cluster.restart(1);
  }
  expect(await cluster.read(({ value }) => value)).toBe(21);
  expect(cluster.node(1).report().newestSnapshot).toBeNull();
  await expect(cluster.node(1).propose(-1)).rejects.toMatchObject({ outcome: 'unknown' });
  await expect(cluster.node(1).closed).rejects.toMatchObject({ code: 'STORAGE_FULL' });
});

test('checkDurableMachine() accepts a correct machine', () => check(FileCounter));

test.each<[string, typeof FileCounter, RegExp]>([
  [
    'a refusal that is not rolled back',
    class extends FileCounter {
      override apply(step: number): number {
        this.value += 1;
        return super.apply(step);
      }
    },
    /refused command 0 has changed the state/,
  ],
  [
    'a state that is stored without its records',
    class extends FileCounter {
      override apply(step: number): number {
        this.committed = super.apply(step);
        void this.flush();
        return this.value;
      }
    },
    /after a crash the records are those of entry \d+, but the state is/,
  ],
  [
    'a flush that writes nothing',
    class extends FileCounter {
      override async flush(): Promise<void> {}
    },
    /records are those of entry 0, not of/,
  ],
  [
    'an export that includes later commands',
    class extends FileCounter {
      override async *exportState(): AsyncIterable<Uint8Array> {
        yield jsonCodec.encode(this.value);
      }
    },
    /after an import the records are/,
  ],
  [
    'an import that keeps old records',
    class extends FileCounter {
      override importState(
        bytes: AsyncIterable<Uint8Array>,
        records: ReadonlyMap<string, Uint8Array>,
      ) {
        return super.importState(bytes, new Map([...this.records, ...records]));
      }
    },
    /returns other records than were stored/,
  ],
])('checkDurableMachine() finds %s', (_, Machine, message) =>
  expect(check(Machine)).rejects.toThrow(message),
);

test('after any commit the records hold every change exactly once, and stay bounded', () => {
  const records = new Map<string, Uint8Array>();
  const limits = { changesBytesMin: 1000, queuedBytesPerCommit: 3000 };
  let writer = new RecordWriter(parseRecords(records), null, limits);
  let finishImage = () => {};
  for (let index = 1; index <= 600; index++) {
    const position = { last: { index, term: 1 }, lastChange: index };
    for (const [name, value] of writer.next(position, Uint8Array.of(1)))
      value === null ? records.delete(name) : records.set(name, value);
    const { imageIndex, image, changes, last } = parseRecords(records);
    expect([last.index, imageIndex + changes.length]).toEqual([index, index]);
    expect(image.map(piece => piece[0])).toEqual(imageIndex ? Array(3).fill(imageIndex % 256) : []);
    expect(records.size).toBeLessThan(150);
    if (index % 5 === 0) [finishImage] = [() => {}, finishImage()];
    if (index % 97 === 0) writer = new RecordWriter(parseRecords(records), null, limits);
    if (!writer.isImageDue) continue;
    const store = writer.beginImage(index);
    finishImage = () => store(Array(3).fill(new Uint8Array(2000).fill(index)));
  }
});

test('records of a newer format are refused as newer, and missing ones as damaged', () => {
  const applied = (format: number) =>
    ['applied', jsonCodec.encode({ format, index: 1, term: 1 })] as const;
  expect(() => parseRecords(new Map([applied(2)]))).toThrow(/STORAGE_VERSION.*newer Kontiki/);
  const image = ['image', jsonCodec.encode({ index: 1, pieces: 1 })] as const;
  expect(() => parseRecords(new Map([applied(1), image]))).toThrow(/STORAGE_CORRUPT.*image\/1\/0/);
});
