// Rule `same-path`: searches the folder's files and links for the paths of the members' folders.

import * as fs from 'node:fs';
import { blocksOf, locate, type Path, textOfPath } from '../../run-format/folder-entries.ts';
import { chunksWithRows } from '../../run-format/page-tables.ts';
import { targetAt, unlessGone, walk } from '../copy/disk.ts';
import type { Steps } from '../copy/steps.ts';
import type { Tree } from '../copy/tree.ts';
import type { StoredPages } from '../launcher/site.ts';
import { chunksWithData } from './data-chunks.ts';
import type { Layout } from './layout.ts';

const READ_BYTES = 256 * 1024;

export interface StoredPath {
  /** Relative to the folder. */
  readonly file: string;
  readonly path: string;
}

/** Returns one of the texts that the chunks contain, also across their bounds. */
export function* findText(
  chunks: Iterable<Uint8Array>,
  texts: readonly string[],
): Steps<string | undefined> {
  const overlap = Math.max(...texts.map(text => Buffer.byteLength(text)));
  let rest: Uint8Array = new Uint8Array(0);
  for (const chunk of chunks) {
    const bytes = Buffer.concat([rest, chunk]);
    const found = texts.find(text => bytes.includes(text));
    if (found !== undefined) return found;
    rest = bytes.subarray(-overlap);
    yield;
  }
  return undefined;
}

/**
 * Searches the folder's files and links on the disk for one of the paths. It opens and closes every file, so the launcher
 * must not have attached to a database yet (rule `read-only-wal`).
 */
export function* findOnDisk(
  { path: root, isIgnored }: Layout,
  paths: readonly string[],
): Steps<StoredPath | null> {
  const buffer = Buffer.allocUnsafe(READ_BYTES);
  for (const [file, stat] of walk(root, isIgnored)) {
    yield;
    const chunks = stat.isFile()
      ? chunksOnDisk(root, file, Number(stat.size), buffer)
      : [Buffer.from(targetAt(root, file) ?? '', 'latin1')];
    const path = yield* findText(chunks, paths);
    if (path !== undefined) return { file: textOfPath(file), path };
  }
  return null;
}

/**
 * Searches the cluster's files and links for one of the paths. It reads the cluster's rows, so it opens no file of the
 * running application.
 */
export function* findInCluster(
  tree: Tree,
  stored: StoredPages,
  paths: readonly string[],
): Steps<StoredPath | null> {
  const staged = { ...stored, blocks: stored.stagedBlocks };
  for (const { id, entry } of tree.items.values()) {
    yield;
    const [file] = entry.paths;
    if (entry.kind === 'folder' || file === undefined) continue;
    const chunks =
      entry.kind === 'file'
        ? chunksWithRows(staged, blocksOf(id, entry)).map(([, bytes]) => bytes)
        : [Buffer.from(entry.target, 'latin1')];
    const path = yield* findText(chunks, paths);
    if (path !== undefined) return { file: textOfPath(file), path };
  }
  return null;
}

function* chunksOnDisk(
  root: string,
  path: Path,
  size: number,
  buffer: Buffer,
): Generator<Uint8Array, void> {
  const { O_RDONLY, O_NOFOLLOW, O_NONBLOCK } = fs.constants;
  const file = unlessGone(() =>
    fs.openSync(locate(root, path), O_RDONLY | O_NOFOLLOW | O_NONBLOCK),
  );
  if (file === null) return;
  try {
    for (const [, bytes] of chunksWithData(file, size, buffer)) yield bytes;
  } finally {
    fs.closeSync(file);
  }
}
