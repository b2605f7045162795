// Rule `whole-comparison`: the part of a `-wal` that can have changed, for a database that no --file names and that SQLite is using. Under one header, SQLite changes
// no frame that its index has counted, and ignores all frames from the first one with another salt on.

import * as fs from 'node:fs';
import { type FileEntry, locate, type Path } from '../../run-format/folder-entries.ts';
import type { Item } from '../copy/tree.ts';
import { IS_LINUX, isByteLocked } from '../system/linux.ts';
import { HEADER_BYTES, OPEN_LOCK_BYTE, readPosition, type WalPosition } from '../wal/wal-index.ts';

/** The last bit gives the byte order of the checksums. */
const MAGIC = 0x377f0683;
const AT = { pageSize: 8, salt: 16, frameSalt: 8 };

export class WalRanges {
  readonly #root: string;
  /** The stored bytes that can't change while the file has this header. */
  readonly #known = new WeakMap<Item, { readonly header: Buffer; readonly settled: number }>();

  constructor(root: string) {
    this.#root = root;
  }

  /** The caller must then store these bytes. Null unless the file is a WAL whose index SQLite has locked, unlike an upload. */
  rangeOf(path: Path, item: Item, file: number, size: number): { from: number; to: number } | null {
    const known = this.#known.get(item);
    this.#known.delete(item);
    const position = path.endsWith('-wal') ? this.#positionAt(`${path.slice(0, -4)}-shm`) : null;
    if (position === null) return null;
    const header = Buffer.alloc(HEADER_BYTES.wal);
    if (fs.readSync(file, header, 0, header.length, 0) < header.length) return null;
    if ((header.readUInt32BE(0) | 1) !== MAGIC || header.readBigUInt64BE(AT.salt) !== position.salt)
      return null;
    const frameBytes = HEADER_BYTES.frame + header.readUInt32BE(AT.pageSize);
    const settled = Math.min(size, HEADER_BYTES.wal + position.frames * frameBytes);
    const salt = Buffer.alloc(8);
    const hasSalt = (at: number): boolean =>
      fs.readSync(file, salt, 0, salt.length, at + AT.frameSalt) === salt.length &&
      salt.readBigUInt64BE() === position.salt;
    let to = settled;
    while (to < size && hasSalt(to)) to += frameBytes;
    this.#known.set(item, { header, settled });
    const kept = Math.min(known?.settled ?? 0, settled, (item.entry as FileEntry).size);
    return { from: known?.header.equals(header) ? kept : 0, to: Math.min(to, size) };
  }

  forget(item: Item): void {
    this.#known.delete(item);
  }

  #positionAt(path: Path): WalPosition | null {
    let index: number | undefined;
    try {
      index = fs.openSync(
        locate(this.#root, path),
        fs.constants.O_RDONLY | fs.constants.O_NONBLOCK,
      );
      return IS_LINUX && isByteLocked(index, OPEN_LOCK_BYTE) ? readPosition(index) : null;
    } catch {
      return null;
    } finally {
      if (index !== undefined) fs.closeSync(index);
    }
  }
}
