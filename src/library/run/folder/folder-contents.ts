// Looks at a folder while no application runs on it.

import { createHash } from 'node:crypto';
import * as fs from 'node:fs';
import { type FolderEntry, locate, type Path } from '../../run-format/folder-entries.ts';
import { syncAt } from '../../sqlite/import-export/export-folder.ts';
import { accessIn, listAt, statAt, targetAt, unlock, walk } from '../copy/disk.ts';
import type { Steps } from '../copy/steps.ts';
import { chunksWithData } from './data-chunks.ts';

const SYNCERS = 4;

type IsIgnored = (path: Path) => boolean;

export interface Contents {
  /** Whether it has a file or a link. */
  readonly hasData: boolean;
  readonly changedMs: number;
  /** Changes with any write. */
  readonly stamp: string;
}

export function* contentsOf(root: string, isIgnored: IsIgnored): Steps<Contents> {
  const hash = createHash('sha256');
  let hasData = false;
  let changedMs = Number(statAt(root, '')?.ctimeMs ?? 0);
  for (const [path, stat] of walk(root, isIgnored)) {
    const isData = stat.isFile() || stat.isSymbolicLink();
    hasData ||= isData;
    changedMs = Math.max(changedMs, Number(stat.ctimeMs));
    if (isData) hash.update(`${path}\0${stat.ino}/${stat.size}/${stat.ctimeNs}\0`);
    else if (stat.isDirectory()) hash.update(`${path}\0${stat.mode}\0`);
    yield;
  }
  return { hasData, changedMs, stamp: hash.digest('hex') };
}

/**
 * A hash of the folder's files and links. It is the same for the same files on another machine. @param onProgress Gets the
 * bytes that it has read.
 */
export function* hashOf(
  root: string,
  isIgnored: IsIgnored,
  onProgress: (bytes: number) => void,
): Steps<string> {
  const hash = createHash('sha256');
  const buffer = Buffer.allocUnsafe(1024 * 1024);
  const zeros = Buffer.alloc(buffer.length);
  let done = 0;
  for (const [path, stat] of walk(root, isIgnored)) {
    if (stat.isSymbolicLink()) hash.update(`${path}\0link\0${targetAt(root, path)}\0`);
    yield;
    if (!stat.isFile()) continue;
    hash.update(`${path}\0${stat.size}\0`);
    if (stat.size === 0n) continue;
    const file = fs.openSync(locate(root, path), 'r');
    try {
      let hashedTo = 0;
      for (const [at, bytes] of chunksWithData(file, Number(stat.size), buffer)) {
        // A copy of the file may have zeros in place of its holes.
        if (!bytes.equals(zeros.subarray(0, bytes.length))) {
          if (at > hashedTo) hash.update(`\0${at}\0`);
          hash.update(bytes);
          hashedTo = at + bytes.length;
        }
        done += bytes.length;
        onProgress(done);
        yield;
      }
    } finally {
      fs.closeSync(file);
    }
  }
  return hash.digest('hex');
}

/** The entries of the root and of all folders in it, each before its contents. */
export function foldersOf(root: string, isIgnored: IsIgnored): FolderEntry[] {
  const all = [['', statAt(root, '')!] as const, ...walk(root, isIgnored)];
  const folders = all.filter(([, stat]) => stat.isDirectory());
  return folders.map(([path, stat]) => ({ kind: 'folder', paths: [path], ...accessIn(stat) }));
}

export async function syncFolder(root: string, isIgnored: IsIgnored): Promise<void> {
  const paths = walk(root, isIgnored).filter(
    ([, stat]) => (stat.isFile() && stat.size > 0n) || stat.isDirectory(),
  );
  const syncRest = async (): Promise<void> => {
    for (const [path] of paths) await syncAt(root, path);
  };
  await Promise.all([syncAt(root, ''), ...Array.from({ length: SYNCERS }, syncRest)]);
}

/** Removes a folder that has no data. Throws if it has. */
export function* removeEmpty(root: string, path: Path = ''): Steps {
  const stat = statAt(root, path);
  if (stat === null) return;
  if (stat.isFile() || stat.isSymbolicLink())
    throw new Error(`something else has written ${locate(root, path)}`);
  yield;
  if (!stat.isDirectory()) return fs.unlinkSync(locate(root, path));
  unlock(root, path, stat);
  for (const child of listAt(root, path)) yield* removeEmpty(root, child);
  fs.rmdirSync(locate(root, path));
}
