// Rule `open-files`: tests what the folder's file system shows of a write through a memory map.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { checkLinuxCalls, grantsLease, IS_LINUX, mapFile } from '../system/linux.ts';

export interface FileSystem {
  /** After a file's pages were written back, the next store through a map changes its time of change. */
  readonly showsStores: boolean;
  /** A read lease is granted exactly if no process has the file open or mapped for writing. */
  readonly showsWriters: boolean;
}

const PAGE_BYTES = 4096;
/** Two ticks of the kernel's coarsest clock. */
const TICKS_MS = 20;
const SECOND_NS = 1_000_000_000n;

/**
 * Tests whether the file system shows a file's writers, and writes through a memory map. Blocks for about 40 ms. Null on a
 * system other than Linux.
 * @param folder The launcher's own, which is on the same file system as the application's.
 */
export function testFileSystem(folder: string): FileSystem | null {
  if (!IS_LINUX) return null;
  checkLinuxCalls();
  const path = join(folder, 'map-test');
  try {
    return testWith(path);
  } catch {
    // A test that could not run has not passed.
    return { showsStores: false, showsWriters: false };
  } finally {
    fs.rmSync(path, { force: true });
  }
}

function testWith(path: string): FileSystem {
  fs.writeFileSync(path, Buffer.alloc(PAGE_BYTES, 1), { mode: 0o600 });
  const reader = fs.openSync(path, 'r');
  try {
    const writer = fs.openSync(path, 'r+');
    let showsStores: boolean;
    let showsMap: boolean;
    {
      using map = closingAfter(writer, () => mapFile(writer, PAGE_BYTES));
      // The first store may follow a read, and the second follows a store.
      void map.bytes.readUInt8();
      showsStores = [2, 3].every(value => showsStore(reader, () => map.bytes.writeUInt8(value)));
      showsMap = !grantsLease(reader);
    }
    return { showsStores, showsWriters: showsMap && grantsLease(reader) };
  } finally {
    fs.closeSync(reader);
  }
}

function closingAfter<T>(file: number, use: () => T): T {
  try {
    return use();
  } finally {
    fs.closeSync(file);
  }
}

function showsStore(file: number, store: () => void): boolean {
  const changedNs = (): bigint => fs.fstatSync(file, { bigint: true }).ctimeNs;
  fs.fdatasyncSync(file);
  const before = changedNs();
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, TICKS_MS);
  store();
  const after = changedNs();
  // A clock of whole seconds may have just ticked.
  return after !== before && after % SECOND_NS !== 0n;
}
