// The rows that describe the files, folders and links of `kontiki run --dir`. They are stored as JSON, so the property names
// are a format (src/FORMATS.md).

import { chmodSync, chownSync } from 'node:fs';
import { PATH_BYTES_MAX, shortened } from './long-paths.ts';

/** A path relative to the folder, which itself is ''. It has one character for each byte, so that any name survives. */
export type Path = string;

export interface Access {
  readonly mode: number;
  readonly uid: number;
  readonly gid: number;
}

export interface FileEntry extends Access {
  readonly kind: 'file';
  /** More than one for hard links. */
  readonly paths: readonly Path[];
  readonly size: number;
  /** The bytes of each block but the last. */
  readonly block: number;
  /** Exact to a microsecond. */
  readonly mtimeMs: number;
  /**
   * A random number if the file has grown by blocks without rows, from cluster format 14 on. It changes when the file shrinks.
   * A copy that has another number is compared whole.
   */
  readonly holes?: number | undefined;
}

export interface FolderEntry extends Access {
  readonly kind: 'folder';
  readonly paths: readonly Path[];
}

export interface LinkEntry {
  readonly kind: 'link';
  readonly paths: readonly Path[];
  readonly target: Path;
}

export type Entry = FileEntry | FolderEntry | LinkEntry;

/** A path in the form that node:fs takes. */
export type Located = string | Buffer;

const BEYOND_ASCII = /[^ -~]/;
const OUTSIDE = /^\/|(^|\/)\.\.?(\/|$)/;

/**
 * Encodes an entry for its row, or null for a deleted one. A deleted entry leaves an empty row until its id is used again,
 * so a standby learns of it at any later time.
 */
export function encodeEntry(entry: Entry | null): Uint8Array {
  return Buffer.from(entry === null ? '' : JSON.stringify(entry), 'latin1');
}

export function decodeEntry(bytes: Uint8Array): Entry | null {
  if (bytes.length === 0) return null;
  const entry: Entry = JSON.parse(Buffer.from(bytes).toString('latin1'));
  if (entry.paths.some(path => OUTSIDE.test(path)))
    throw new Error('the stored folder has a path that leads out of it');
  return entry;
}

/**
 * Creates the entry of a file. A launcher keeps an entry for each file. One that is made by spreading takes half as much
 * memory again.
 */
export function fileEntry(
  paths: readonly Path[],
  { mode, uid, gid }: Access,
  { size, block, mtimeMs, holes }: Pick<FileEntry, 'size' | 'block' | 'mtimeMs' | 'holes'>,
): FileEntry {
  const entry: FileEntry = { kind: 'file', paths, mode, uid, gid, size, block, mtimeMs };
  return holes === undefined ? entry : { ...entry, holes };
}

export function blockCountOf(entry: Entry | null): number {
  return entry?.kind === 'file' ? Math.ceil(entry.size / entry.block) : 0;
}

export function blocksOf(id: number, entry: FileEntry) {
  return { id, pageSize: entry.block, pageCount: blockCountOf(entry) };
}

/** The argument for utimes(). Half a microsecond more keeps its rounding from giving the previous one. */
export function secondsOf({ mtimeMs }: FileEntry): number | Date {
  // It takes a negative number for the present time.
  return mtimeMs < 0 ? new Date(mtimeMs) : (mtimeMs + 0.0005) / 1000;
}

/**
 * Sets the owner, group and mode of a path, as far as that is allowed. Only root can give a file away. A group that can't be
 * kept gets no more rights than everybody has.
 */
export function setAccess(at: Located, { mode, uid, gid }: Access, present?: Access): void {
  const isSame = present?.uid === uid && present.gid === gid;
  const hasGroup = isSame || chown(at, uid, gid) || chown(at, -1, gid);
  const given = hasGroup ? mode : mode & ~(0o070 & ~(mode << 3));
  if (present?.mode !== given) chmodSync(at, given);
}

/** Changes the owner and group of a path. Returns false if that is not allowed, or the file system has no owners. */
export function chown(at: Located, uid: number, gid: number): boolean {
  try {
    chownSync(at, uid, gid);
    return true;
  } catch {
    return false;
  }
}

/**
 * Turns a path within `root` into an argument for node:fs. The result for a long path holds only for the next few calls, and
 * until the next `await`.
 */
export function locate(root: string, path: Path): Located {
  const isShort = 3 * root.length + path.length < PATH_BYTES_MAX;
  if (isShort && !BEYOND_ASCII.test(path)) return path === '' ? root : `${root}/${path}`;
  if (path === '') return root;
  return shortened(Buffer.concat([Buffer.from(`${root}/`), Buffer.from(path, 'latin1')]));
}

export function childOf(folder: Path, name: string): Path {
  return folder === '' ? name : `${folder}/${name}`;
}

export function parentOf(path: Path): Path {
  return path.slice(0, Math.max(0, path.lastIndexOf('/')));
}

export function pathOfText(text: string): Path {
  return Buffer.from(text).toString('latin1');
}

export function textOfPath(path: Path): string {
  return BEYOND_ASCII.test(path) ? Buffer.from(path, 'latin1').toString() : path;
}
