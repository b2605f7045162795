// Writes the stored folder of `kontiki run --dir` as a plain one, and syncs it.

import * as fs from 'node:fs';
import { setImmediate as pause } from 'node:timers/promises';
import { promisify } from 'node:util';
import {
  blocksOf,
  type Entry,
  type FileEntry,
  type Located,
  locate,
  type Path,
  parentOf,
  secondsOf,
  setAccess,
} from '../../run-format/folder-entries.ts';
import { chunksWithRows, type StoredBlocks } from '../../run-format/page-tables.ts';

/** Syncs of different files overlap. */
const WRITERS = 4;

const fsync = promisify(fs.fsync);
const write = promisify(fs.write);

/** Syncs a file or folder. Each call with a path is synchronous, because the result of locate() may not outlive an `await`. */
export async function syncAt(root: string, path: Path): Promise<void> {
  await withFile(fs.openSync(locate(root, path), 'r'), fsync);
}

/** Writes the stored files of an application into a folder. Only its owner can open the folder itself. */
export async function writeFolder(
  root: string,
  entries: ReadonlyMap<number, Entry | null>,
  stored: StoredBlocks,
): Promise<void> {
  const folders = [...entries.values()].filter(entry => entry?.kind === 'folder');
  folders.sort((a, b) => a.paths[0]!.length - b.paths[0]!.length);
  const made = new Set<Path>(['']);
  const at = (path: Path): Located => {
    // Otherwise a link could lead the path out of the folder.
    if (!made.has(parentOf(path))) throw new Error('the stored folder has a path without a parent');
    return locate(root, path);
  };
  for (const { paths } of folders) {
    fs.mkdirSync(at(paths[0]!), 0o700);
    made.add(paths[0]!);
    await pause();
  }
  const rest = entries.entries();
  const writeRest = async (): Promise<void> => {
    for (const [id, entry] of rest) {
      if (entry === null || entry.kind === 'folder') continue;
      const [first, ...others] = entry.paths as [Path, ...Path[]];
      if (entry.kind === 'link') {
        fs.symlinkSync(Buffer.from(entry.target, 'latin1'), at(first));
        await pause();
        continue;
      }
      await withFile(fs.openSync(at(first), 'wx', 0o600), async file => {
        await writeBlocks(file, id, entry, stored);
        setAccess(at(first), entry);
        fs.futimesSync(file, new Date(), secondsOf(entry));
        for (const other of others) fs.linkSync(at(first), at(other));
        await fsync(file);
      });
    }
  };
  for (const result of await Promise.allSettled(Array.from({ length: WRITERS }, writeRest)))
    if (result.status === 'rejected') throw result.reason;
  for (const entry of folders.toReversed()) {
    const [path] = entry.paths as [Path];
    await withFile(fs.openSync(at(path), 'r'), folder => {
      setAccess(at(path), path === '' ? { ...entry, mode: 0o700 } : entry);
      return fsync(folder);
    });
  }
}

async function writeBlocks(
  file: number,
  id: number,
  entry: FileEntry,
  stored: StoredBlocks,
): Promise<void> {
  for (const [offset, bytes] of chunksWithRows(stored, blocksOf(id, entry)))
    for (let done = 0; done < bytes.length;)
      done += (await write(file, bytes, done, bytes.length - done, offset + done)).bytesWritten;
  fs.ftruncateSync(file, entry.size);
}

async function withFile(file: number, work: (file: number) => Promise<void>): Promise<void> {
  try {
    await work(file);
  } finally {
    fs.closeSync(file);
  }
}
