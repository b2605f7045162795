// Lists, reads, writes and removes the segments in a backup location.

import { invalid } from '../../../../core/base/check-options.ts';
import type { LogIndex } from '../../../../core/raft/types.ts';
import { CATALOGS, type Catalog, type CatalogBackup, type SegmentFiles } from '../catalog.ts';
import { BackupReader } from '../format.ts';
import type { BackupStore } from '../options.ts';
import type { TimeLimit } from '../time-limit.ts';
import {
  expiredUpTo,
  type LinkedBackup,
  type Path,
  parseSegment,
  pathFrom,
  type Segment,
  segmentName,
  sortKey,
} from './chain.ts';
import { decodeSegment, encodeSegment, type SegmentContent } from './segment-format.ts';

/** A day has up to 28,800 small segments, so the latency of a bucket would decide the duration of a restore. */
const READS_AT_ONCE = 8;

/** One use of the location, within one time limit. */
export class StoredLog {
  readonly #catalog: Catalog;
  #opened: SegmentFiles | undefined;
  readonly #limit: TimeLimit;

  constructor(store: BackupStore, limit: TimeLimit) {
    const catalog = CATALOGS.get(store?.load);
    // The value is not shown, because a store may hold credentials.
    if (catalog === undefined) throw invalid('store must be backupBucket() or backupDirectory().');
    this.#catalog = catalog;
    this.#limit = limit;
  }

  get #files(): SegmentFiles {
    this.#opened ??= this.#catalog.segments(this.signal);
    return this.#opened;
  }

  get signal(): AbortSignal {
    return this.#limit.signal;
  }

  backups(): Promise<CatalogBackup[]> {
    return this.#limit.race(this.#catalog.list(this.signal));
  }

  newestBackups(): AsyncIterable<CatalogBackup> {
    return this.#limit.stream(this.#catalog.newestFirst(this.signal));
  }

  async openBackup(id: string): Promise<BackupReader> {
    const bytes = (await this.#limit.race(this.#catalog.only(id).load({ signal: this.signal })))!;
    return new BackupReader(ArrayBuffer.isView(bytes) ? bytes : this.#limit.stream(bytes));
  }

  /** The segments that end at `from` or later, in the order of their ends. */
  async list(chain: string, from: LogIndex): Promise<Segment[]> {
    const segments: Segment[] = [];
    for await (const page of this.#pages(chain, from))
      for (const segment of page) if (segment.last.index >= from) segments.push(segment);
    return segments.sort((a, b) => a.last.index - b.last.index);
  }

  async pathAfter({ position: index, log }: LinkedBackup): Promise<Path> {
    return pathFrom({ index, mark: log?.mark ?? '' }, log ? await this.list(log.chain, index) : []);
  }

  /** Throws a KontikiError for a damaged or newer segment. */
  async *read(chain: string, segments: readonly Segment[]): AsyncGenerator<SegmentContent, void> {
    const reads: Promise<Uint8Array>[] = [];
    for (const [i, segment] of segments.entries()) {
      for (const next of segments.slice(i + reads.length, i + READS_AT_ONCE)) {
        reads.push(this.#files.read(chain, segmentName(next)));
        reads.at(-1)!.catch(() => {});
      }
      const bytes = await this.#limit.race(reads.shift()!);
      yield await decodeSegment(bytes, `${chain}/${segmentName(segment)}`);
    }
  }

  async write(
    chain: string,
    segment: Segment,
    content: Omit<SegmentContent, 'path'>,
  ): Promise<void> {
    const name = segmentName(segment);
    const bytes = await encodeSegment({ path: `${chain}/${name}`, ...content });
    this.signal.throwIfAborted();
    await this.#limit.race(this.#files.write(chain, name, bytes));
  }

  /** Removes the cluster's segments that no backup needs. */
  async prune(cluster: number): Promise<void> {
    const backups = await this.backups();
    const newest = backups.findLast(one => one.cluster === cluster);
    if (newest === undefined) return;
    for (const chain of await this.#limit.race(this.#files.folders())) {
      const upTo = expiredUpTo(chain, backups, newest);
      if (upTo > 0) await this.#removeUpTo(chain, upTo);
      if (upTo === Number.POSITIVE_INFINITY)
        await this.#limit.race(this.#files.removeFolder(chain));
    }
  }

  async #removeUpTo(chain: string, index: LogIndex): Promise<void> {
    for await (const page of this.#pages(chain, 0)) {
      for (const segment of page) {
        if (segment.last.index > index) return;
        await this.#limit.race(this.#files.remove(chain, segmentName(segment)));
      }
    }
  }

  async *#pages(chain: string, from: LogIndex): AsyncGenerator<Segment[], void> {
    for await (const names of this.#limit.stream(this.#files.list(chain, sortKey(from))))
      yield names.flatMap(name => parseSegment(name) ?? []);
  }
}
