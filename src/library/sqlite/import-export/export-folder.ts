// Writes the stored folder of `kontiki run --dir` as a plain one, and syncs it.

import { link, mkdir, open, symlink } from 'node:fs/promises';
import {
  blocksOf,
  type Entry,
  type Located,
  locate,
  type Path,
  parentOf,
  secondsOf,
  setAccess,
} from './folder-entries.ts';
import { chunksWithRows, type StoredBlocks } from './page-tables.ts';

/** Syncs of different files overlap. */
const WRITERS = 4;

/** Only its owner can open the folder itself. */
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
    await mkdir(at(paths[0]!), 0o700);
    made.add(paths[0]!);
  }
  const rest = entries.entries();
  const write = async (): Promise<void> => {
    for (const [id, entry] of rest) {
      if (entry === null || entry.kind === 'folder') continue;
      const [first, ...others] = entry.paths.map(at) as [Located, ...Located[]];
      if (entry.kind === 'link') {
        await symlink(Buffer.from(entry.target, 'latin1'), first);
        continue;
      }
      await using file = await open(first, 'wx', 0o600);
      for (const [offset, bytes] of chunksWithRows(stored, blocksOf(id, entry)))
        for (let done = 0; done < bytes.length;)
          done += (await file.write(bytes, done, bytes.length - done, offset + done)).bytesWritten;
      await file.truncate(entry.size);
      setAccess(first, entry);
      await file.utimes(new Date(), secondsOf(entry));
      for (const other of others) await link(first, other);
      await file.sync();
    }
  };
  for (const result of await Promise.allSettled(Array.from({ length: WRITERS }, write)))
    if (result.status === 'rejected') throw result.reason;
  for (const entry of folders.toReversed()) {
    const [path] = entry.paths as [Path];
    await using folder = await open(at(path), 'r');
    setAccess(at(path), path === '' ? { ...entry, mode: 0o700 } : entry);
    await folder.sync();
  }
}
