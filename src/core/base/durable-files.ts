// File and directory operations that survive a power loss. They use `Files` only, so a test can cut the power at each call.

import type { WritableFile } from './files.ts';
import type { Host } from './host.ts';
import { dirname, join } from './path.ts';

/** One large sync at the end would delay the log's syncs, if both are on the same disk. */
const SYNC_BYTES = 8 * 1024 * 1024;

export interface Content {
  readonly content: AsyncIterable<Uint8Array> | Iterable<Uint8Array>;
  readonly signal?: AbortSignal | undefined;
}

export interface NewFile extends Content {
  readonly temporary: string;
  readonly mode?: number;
}

/** Renames a file, and syncs its new directory. The content of `from` must be synced before. */
export function renameDurably(host: Host, from: string, to: string): void {
  host.files.renameSync(from, to);
  host.files.syncDirectorySync(dirname(to));
}

/** Replaces a file atomically, readable only by its owner. */
export function writeDurably(host: Host, file: string, text: string): void {
  host.files.writeFileSync(`${file}.new`, text, { mode: 0o600, flush: true });
  renameDurably(host, `${file}.new`, file);
}

/** Creates a directory and its missing parents, accessible only to the owner. */
export function makeDirectory(host: Host, path: string): void {
  const parent = dirname(host.files.resolve(path));
  if (host.files.existsSync(path) || parent === path) return;
  makeDirectory(host, parent);
  host.files.mkdirSync(path, 0o700);
  host.files.syncDirectorySync(parent);
}

/** Creates a file, readable only by its owner, and syncs its content. Its name is not durable yet. */
export async function writeSynced(host: Host, path: string, content: Content): Promise<void> {
  const file = await host.files.create(path, 0o600);
  try {
    await fill(file, content);
  } finally {
    await file.close();
  }
}

/** Writes and syncs the temporary file. `publish` gives it its name. */
export async function writeAtomically<T>(
  host: Host,
  dir: string,
  newFile: NewFile,
  publish: (path: string) => Promise<T>,
): Promise<T> {
  const path = join(dir, newFile.temporary);
  const file = await host.files.create(path, newFile.mode ?? 0o600);
  try {
    await fill(file, newFile);
    await file.close();
    const result = await publish(path);
    await host.files.syncDirectory(dir);
    return result;
  } finally {
    // If this fails, a later write removes the file.
    await file
      .close()
      .finally(() => host.files.rm(path))
      .catch(() => {});
  }
}

async function fill(file: WritableFile, { content, signal }: Content): Promise<void> {
  let unsynced = 0;
  for await (const piece of content) {
    signal?.throwIfAborted();
    await file.appendFile(piece);
    unsynced += piece.length;
    if (unsynced < SYNC_BYTES) continue;
    unsynced = 0;
    await file.datasync();
  }
  await file.sync();
}
