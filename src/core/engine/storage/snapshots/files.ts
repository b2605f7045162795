// The snapshot files of a node: snapshots/<index>-<term>.snap when complete; own-*.tmp and from-<node>-*.part while
// they are written. A file gets its final name only after all of it is durable, so a file with such a name is complete,
// and any other may be deleted.

import type { LogId, NodeId, SnapshotMeta } from '../../raft/types.ts';
import { WireError } from '../../wire/bytes.ts';
import type { Disk, DiskFile, Path } from '../disk.ts';
import {
  DAMAGE_ADVICE,
  type SnapshotReader,
  type SnapshotWriter,
  StorageError,
} from '../log-store.ts';
import { NewerSnapshot, SnapshotParser } from './format.ts';
import { OwnSnapshotWriter, ReceivedSnapshotWriter, type SnapshotTarget } from './writers.ts';

export const SNAPSHOT_DIR: Path = 'snapshots';
const COMPLETE = /^(\d{16})-(\d{1,16})\.snap$/;
const READ_BYTES = 1024 * 1024;
/** Enough to hold the header of most snapshot files. */
const HEAD_BYTES = 512;

/** Lists, creates and removes the snapshot files of a node. */
export class SnapshotFiles {
  readonly #disk: Disk;
  readonly #clusterId: number;
  readonly #warnings: string[] = [];
  /** Complete files, by name. */
  readonly #complete = new Map<string, SnapshotMeta>();
  /** Names of the files being written. */
  readonly #unfinished = new Set<string>();
  /** The incoming transfer in progress. A new transfer replaces it. */
  #receiving: ReceivedSnapshotWriter | null = null;
  /** Serializes changes of the directory: resolves when the latest one has finished. */
  #changes: Promise<unknown> = Promise.resolve();

  constructor(disk: Disk, clusterId: number) {
    this.#disk = disk;
    this.#clusterId = clusterId;
  }

  /** Warnings for the operator about the files that open() ignored. */
  get warnings(): readonly string[] {
    return this.#warnings;
  }

  get all(): SnapshotMeta[] {
    return [...this.#complete.values()];
  }

  get newest(): SnapshotMeta | null {
    let newest: SnapshotMeta | null = null;
    for (const meta of this.#complete.values()) {
      if (newest === null || meta.last.index > newest.last.index) newest = meta;
    }
    return newest;
  }

  /** Lists the snapshots and removes unfinished files, except partly received ones, which can be resumed. */
  async open(): Promise<void> {
    const names = await this.#disk.list(SNAPSHOT_DIR);
    for (const name of names) {
      if (COMPLETE.test(name)) await this.#admit(name);
      else if (!isPart(name)) await this.#disk.remove(pathOf(name));
    }
    // A process that died may have renamed a file and not synced its new name.
    if (names.length > 0) await this.#disk.syncDir(SNAPSHOT_DIR);
  }

  async create(meta: SnapshotMeta): Promise<SnapshotWriter> {
    const name = `own-${nameOf(meta.last)}.tmp`;
    const file = await this.#begin(name);
    await file.truncate(0);
    return new OwnSnapshotWriter(file, this.#target(name, meta), this.#clusterId, meta);
  }

  async receive(from: NodeId, meta: SnapshotMeta): Promise<SnapshotWriter> {
    await this.#receiving?.close();
    this.#receiving = null;
    const name = `from-${from}-${nameOf(meta.last)}.part`;
    await this.#serialized(() => this.#removeParts(name));
    const file = await this.#begin(name);
    const { parser, offset } = await this.#resume(file, meta);
    const place = this.#target(name, meta);
    this.#receiving = new ReceivedSnapshotWriter({ file, parser, meta, offset, target: place });
    return this.#receiving;
  }

  #begin(name: string): Promise<DiskFile> {
    return this.#serialized(async () => {
      const file = await this.#disk.open(pathOf(name), 'ifMissing');
      this.#unfinished.add(name);
      return file;
    });
  }

  /**
   * Runs directory operations one at a time, so that no removal races with the creation, rename or opening of a file.
   */
  #serialized<T>(change: () => Promise<T>): Promise<T> {
    const changed = this.#changes.then(change);
    this.#changes = changed.catch(() => {});
    return changed;
  }

  /** Truncates a partial file to its intact blocks, so that the peer can resume after them. */
  async #resume(file: DiskFile, meta: SnapshotMeta) {
    const found = new SnapshotParser(this.#clusterId);
    await parseFile(file, found);
    const same = found.meta !== null && sameMeta(found.meta, meta);
    const offset = same ? found.validBytes : 0;
    await file.truncate(offset);
    const parser = new SnapshotParser(this.#clusterId);
    await parseFile(file, parser, true);
    return { parser, offset };
  }

  openReader(meta: SnapshotMeta): Promise<SnapshotReader | null> {
    return this.#serialized(() => this.#openReader(meta));
  }

  async #openReader(meta: SnapshotMeta): Promise<SnapshotReader | null> {
    const name = nameOf(meta.last);
    const known = this.#complete.get(name);
    if (known === undefined) return null;
    const file = await this.#disk.open(pathOf(name), 'never');
    const described = this.#disk.describe(pathOf(name));
    return new FileReader(file, await file.size(), known, this.#clusterId, described);
  }

  removeExcept(keep: LogId | null): Promise<void> {
    return this.#serialized(() => this.#removeExcept(keep));
  }

  async #removeExcept(keep: LogId | null): Promise<void> {
    const kept = keep === null ? null : nameOf(keep);
    const names = await this.#disk.list(SNAPSHOT_DIR);
    const others = names.filter(name => name !== kept && !this.#unfinished.has(name));
    for (const name of others) {
      this.#complete.delete(name);
      await this.#disk.remove(pathOf(name));
    }
    if (others.length > 0) await this.#disk.syncDir(SNAPSHOT_DIR);
  }

  async close(): Promise<void> {
    await this.#receiving?.close();
    this.#receiving = null;
  }

  async #removeParts(except: string): Promise<void> {
    for (const name of await this.#disk.list(SNAPSHOT_DIR)) {
      if (!isPart(name) || name === except) continue;
      this.#unfinished.delete(name);
      await this.#disk.remove(pathOf(name));
    }
  }

  #target(name: string, meta: SnapshotMeta): SnapshotTarget {
    return {
      describe: this.#disk.describe(pathOf(name)),
      spareBytes: () => this.#disk.spareBytes(),
      finish: () => this.#serialized(() => this.#finish(name, meta)),
      remove: () => this.#serialized(() => this.#remove(name)),
    };
  }

  async #remove(name: string): Promise<void> {
    if (this.#unfinished.delete(name)) await this.#disk.remove(pathOf(name));
  }

  async #finish(name: string, meta: SnapshotMeta): Promise<void> {
    const final = nameOf(meta.last);
    await this.#disk.rename(pathOf(name), pathOf(final));
    await this.#disk.syncDir(SNAPSHOT_DIR);
    this.#unfinished.delete(name);
    this.#complete.set(final, meta);
  }

  /** Adds a complete file to the list if its header is intact. */
  async #admit(name: string): Promise<void> {
    const file = await this.#disk.open(pathOf(name), 'never');
    try {
      const parser = new SnapshotParser(this.#clusterId);
      const size = await file.size();
      let at = 0;
      while (parser.meta === null && at < size) {
        const bytes = await file.read(at, HEAD_BYTES);
        parser.push(bytes);
        at += bytes.length;
      }
      const { meta } = parser;
      if (meta === null) throw new WireError('the file is too short');
      if (nameOf(meta.last) !== name)
        throw new WireError('its file name does not match its content');
      this.#complete.set(name, meta);
    } catch (error) {
      if (error instanceof NewerSnapshot)
        throw error.toStorageError(this.#disk.describe(pathOf(name)));
      if (!(error instanceof WireError)) throw error;
      // The file is kept for inspection, and so that a damaged snapshot is not mistaken for a missing one.
      this.#warnings.push(
        `${this.#disk.describe(pathOf(name))} is damaged: ${error.message}; ignored`,
      );
    } finally {
      await file.close();
    }
  }
}

/** Removes partly received snapshots from a directory that is not in use. Returns false if there were none. */
export async function removeReceivedParts(disk: Disk): Promise<boolean> {
  const parts = (await disk.list(SNAPSHOT_DIR)).filter(isPart);
  for (const name of parts) await disk.remove(pathOf(name));
  return parts.length > 0;
}

class FileReader implements SnapshotReader {
  readonly meta: SnapshotMeta;
  readonly size: number;
  readonly #file: DiskFile;
  readonly #clusterId: number;
  readonly #name: string;

  constructor(file: DiskFile, size: number, meta: SnapshotMeta, clusterId: number, name: string) {
    this.#file = file;
    this.size = size;
    this.meta = meta;
    this.#clusterId = clusterId;
    this.#name = name;
  }

  read(offset: number, length: number): Promise<Uint8Array> {
    return this.#file.read(offset, length);
  }

  async *content(): AsyncIterable<Uint8Array> {
    let blocks: Uint8Array[] = [];
    const parser = new SnapshotParser(this.#clusterId, content => blocks.push(content));
    for (let at = 0; at < this.size;) {
      const bytes = await this.#file.read(at, READ_BYTES);
      if (bytes.length === 0) break;
      at += bytes.length;
      this.#push(parser, bytes);
      yield* blocks;
      blocks = [];
    }
    if (!parser.done) throw this.#damaged('it ends too early');
  }

  close(): Promise<void> {
    return this.#file.close();
  }

  #push(parser: SnapshotParser, bytes: Uint8Array): void {
    try {
      parser.push(bytes);
    } catch (error) {
      if (error instanceof NewerSnapshot) throw error.toStorageError(this.#name);
      if (!(error instanceof WireError)) throw error;
      throw this.#damaged(error.message);
    }
  }

  #damaged(what: string): StorageError {
    return new StorageError('CORRUPT', `${this.#name} is damaged: ${what}. ${DAMAGE_ADVICE}`);
  }
}

/**
 * Feeds the intact part of a file to the parser. With `again`, the bytes are also rewritten: an earlier sync may have
 * failed, and after that only rewritten bytes become durable.
 */
async function parseFile(file: DiskFile, parser: SnapshotParser, again = false): Promise<void> {
  try {
    for (let at = 0; ;) {
      const bytes = await file.read(at, READ_BYTES);
      if (bytes.length === 0) return;
      parser.push(bytes);
      if (again) await file.write(at, bytes);
      at += bytes.length;
    }
  } catch (error) {
    if (!(error instanceof WireError)) throw error;
  }
}

function sameMeta(a: SnapshotMeta, b: SnapshotMeta): boolean {
  return (
    a.last.index === b.last.index &&
    a.last.term === b.last.term &&
    a.configIndex === b.configIndex &&
    JSON.stringify(lists(a)) === JSON.stringify(lists(b))
  );
}

function lists({ config }: SnapshotMeta) {
  return [config.voters, config.outgoing, config.learners, config.learnersNext];
}

export function nameOf(last: LogId): string {
  return `${String(last.index).padStart(16, '0')}-${last.term}.snap`;
}

function pathOf(name: string): Path {
  return `${SNAPSHOT_DIR}/${name}`;
}

function isPart(name: string): boolean {
  return name.startsWith('from-') && name.endsWith('.part');
}
