// Rule `named-databases`: the databases of --file within a folder. The launcher reads them through their WAL, and opens no other file with
// SQLite. One that the application replaces is an ordinary file until the application has opened it again.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import {
  blocksOf,
  type FileEntry,
  type Path,
  textOfPath,
} from '../../run-format/folder-entries.ts';
import { accessIn, statAt } from '../copy/disk.ts';
import { hasStamp, type Item } from '../copy/tree.ts';
import type { Part } from '../state/page-writer.ts';
import { inodeOf } from '../system/inode.ts';
import { ENDS, type ReaderSettings, Replaced, type WalReader } from '../wal/wal-reader.ts';
import type { NextBatch, ReadBlocks } from './next-batch.ts';
import type { Reserved, Surveyor } from './surveyor.ts';

/** An application moves the three files of a database one after the other. */
const MOVING_MS = 2000;
const POLL_MS = 5;

export type OpenDatabase = (
  settings: Pick<ReaderSettings, 'path' | 'stored' | 'writtenAtMs'>,
) => Promise<WalReader>;

interface Followed {
  readonly item: Item;
  readonly reader: WalReader;
  /** Those of the database, its WAL and its index. */
  readonly inodes: readonly bigint[];
}

export interface DatabaseParts {
  readonly root: string;
  readonly batch: NextBatch;
  readonly readBlocks: ReadBlocks;
  surveyor(): Surveyor;
}

export class NamedDatabases implements Reserved {
  readonly #parts: DatabaseParts;
  readonly #followed = new Map<Path, Followed>();
  readonly #reserved = new Set<Path>();
  #isClosed = false;

  constructor(parts: DatabaseParts) {
    this.#parts = parts;
  }

  /** True also for one that was replaced. */
  get haveChanges(): boolean {
    try {
      for (const { reader } of this.#followed.values()) if (reader.hasChanges) return true;
      return false;
    } catch (error) {
      if (error instanceof Replaced) return true;
      throw error;
    }
  }

  /** Whether a chmod or chown is in no batch yet. */
  get haveNewAccess(): boolean {
    const textsOf = (path: Path, item: Item) =>
      new Set([item.entry, this.#withAccess(path, item)].map(one => JSON.stringify(one)));
    return this.#followed.entries().some(([path, { item }]) => textsOf(path, item).size > 1);
  }

  has(path: Path): boolean {
    return this.#reserved.has(path);
  }

  /** The folder's reader leaves the database's files alone, and their entries as they are. */
  #reserve(path: Path): void {
    for (const end of ENDS) this.#reserved.add(path + end);
  }

  checkIsOther(path: Path, inode: bigint): void {
    for (const [own, { reader, inodes }] of this.#followed) {
      if (!inodes.includes(inode)) continue;
      reader.checkFiles();
      throw new Error(
        `${textOfPath(path)} is a hard link to ${textOfPath(own)} or its WAL. Remove that link, or do not name the database with --file`,
      );
    }
  }

  /** Call it between batches. @param isFirst Nothing has read the file since the launcher has written it. */
  async follow(path: Path, open: OpenDatabase, isFirst: boolean): Promise<void> {
    const { root, batch, readBlocks } = this.#parts;
    const surveyor = this.#parts.surveyor();
    const at = join(root, textOfPath(path));
    const { mtimeMs } = fs.statSync(at);
    const stat = fs.statSync(at, { bigint: true });
    const item = surveyor.fileFor(path, stat);
    const blocks = blocksOf(item.id, item.entry as FileEntry);
    const writtenAtMs = isFirst && hasStamp(item, stat) ? mtimeMs : null;
    batch.touch(item.id);
    item.changedNs = null;
    const stored = { ...blocks, chunk: (first: number) => readBlocks(blocks, first) };
    // The launcher's own descriptor must be closed now, because closing it later would drop SQLite's locks (rule `read-only-wal`).
    surveyor.release(item);
    const reader = await open({ path: at, stored, writtenAtMs });
    const inodes = reader.stats.map(inodeOf);
    if (this.#isClosed || inodes[0] !== item.inode) {
      await reader.close();
      throw new Error(`${at} was replaced while the launcher opened it`);
    }
    this.#followed.set(path, { item, reader, inodes });
    this.#reserve(path);
    surveyor.release(item);
    for (const end of ENDS.slice(1)) surveyor.unname(path + end);
    this.takeAccess();
  }

  /**
   * Lets go of the databases that the application has replaced. The launcher keeps a WAL from being checkpointed, so a
   * database that has left without it lacks rows, and a new one would get them.
   */
  async releaseReplaced(): Promise<void> {
    const { root } = this.#parts;
    for (const [path, { reader, inodes }] of this.#followed) {
      if (!isReplaced(reader)) continue;
      const stays = (end: string, i: number): boolean => {
        const stat = statAt(root, path + end);
        return stat !== null && inodeOf(stat) === inodes[i];
      };
      for (const until = performance.now() + MOVING_MS; ENDS.some(stays); await pause(POLL_MS))
        if (performance.now() > until)
          throw new Error(
            `the application has moved, replaced or deleted only some of the files of ${join(root, textOfPath(path))}. The cluster keeps its own copy. If it does that on purpose, do not name this database with --file`,
          );
      this.#followed.delete(path);
      await reader.close();
      for (const end of ENDS) this.#reserved.delete(path + end);
    }
  }

  /** Fixes the end of the batch in each WAL. Positions that two passes find equal were all true between the passes. */
  mark(): boolean {
    const markAll = () => [...this.#followed.values()].map(({ reader }) => reader.mark()).join();
    const marks = markAll();
    return this.#followed.size < 2 || marks === markAll();
  }

  unmark(): void {
    for (const { reader } of this.#followed.values()) reader.unmark();
  }

  /** Puts the pages up to the marks into the batch, and yields its full parts. */
  async *take(): AsyncGenerator<Part, void> {
    const { batch } = this.#parts;
    for (const { item, reader } of this.#followed.values())
      for await (const { pages, size } of reader.take()) {
        for (const [number, bytes] of pages) batch.put(item.id, number, bytes);
        const entry = item.entry as FileEntry;
        const sizes = size && { size: size.pageSize * size.pageCount, block: size.pageSize };
        if (sizes && (entry.size !== sizes.size || entry.block !== sizes.block))
          batch.set(item.id, { ...entry, ...sizes });
        if (batch.isFull) yield* batch.stage();
      }
  }

  takeAccess(): void {
    for (const [path, { item }] of this.#followed)
      this.#parts.batch.set(item.id, this.#withAccess(path, item));
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all(this.#followed.values().map(({ reader }) => reader.close()));
  }

  #withAccess(path: Path, { entry, inode }: Item): FileEntry {
    const stat = statAt(this.#parts.root, path);
    return { ...(entry as FileEntry), ...(stat && inodeOf(stat) === inode && accessIn(stat)) };
  }
}

function isReplaced(reader: WalReader): boolean {
  try {
    reader.checkFiles();
    return false;
  } catch (error) {
    if (error instanceof Replaced) return true;
    throw error;
  }
}
