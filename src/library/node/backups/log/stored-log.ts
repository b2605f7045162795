// Lists, reads, writes and removes the segments and lineage records in a backup location.

import { invalid } from '../../../../core/base/check-options.ts';
import { type Clock, pause } from '../../../../core/base/clock.ts';
import { KontikiError, messageOf } from '../../../../core/base/errors.ts';
import { type FileStamp, hasCode, isMissing } from '../../../../core/base/files.ts';
import type { LogIndex } from '../../../../core/engine/raft/types.ts';
import type { LineageRecord } from '../../../../core/members/lineage.ts';
import { CATALOGS, type Catalog, type CatalogBackup, type SegmentFiles } from '../catalog.ts';
import { BackupReader } from '../format.ts';
import { BACKUP_TIMEOUT_MS, type BackupSettings, type BackupStore } from '../options.ts';
import { NO_LIMIT_MS, TimeLimit } from '../time-limit.ts';
import {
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
const READS_AT_ONCE = 32;
/** The pause before a read is repeated doubles between `first` and `max`. The read is given up after `total`. */
const RETRY_MS = { first: 250, max: 5000, total: 120_000 };
const FORBIDDEN = 403;

/** The clock and log for retrying reads. A restore or an export would otherwise have to begin again after one failed read. */
export interface ReadRetries {
  readonly clock: Clock;
  log(level: 'warn', text: string): void;
}

/** Runs one use of a node's location, within `limitMs` if that is below `backups.timeoutMs`. */
export type UseLog = <T>(use: (log: StoredLog) => Promise<T>, limitMs?: number) => Promise<T>;

export function logUser(clock: Clock, settings: BackupSettings, stopped: AbortSignal): UseLog {
  const { store, timeoutMs = BACKUP_TIMEOUT_MS } = settings;
  return async (use, limitMs = NO_LIMIT_MS) => {
    const option = limitMs < timeoutMs ? null : 'backups';
    const limit = new TimeLimit(clock, Math.min(limitMs, timeoutMs), stopped, option);
    try {
      return await use(new StoredLog(store, limit));
    } finally {
      limit.end();
    }
  };
}

export function expiredError(file: string, cause?: unknown): KontikiError {
  const text = `this point has expired: ${file} was removed from the backup location while it was being read. \`kontiki backup log\` shows the ranges that are left.`;
  return new KontikiError('INVALID_STATE', 'not-applied', text, { cause });
}

async function* untilExpired(
  bytes: AsyncIterable<Uint8Array>,
  file: string,
): AsyncGenerator<Uint8Array, void> {
  try {
    yield* bytes;
  } catch (error) {
    throw isMissing(error) ? expiredError(file, error) : error;
  }
}

/** One use of the location, within one time limit. */
export class StoredLog {
  readonly #catalog: Catalog;
  #opened: SegmentFiles | undefined;
  readonly #limit: TimeLimit;
  readonly #retries: ReadRetries | undefined;

  constructor(store: BackupStore, limit: TimeLimit, retries?: ReadRetries) {
    const catalog = CATALOGS.get(store?.load);
    // The value is not shown, because a store may hold credentials.
    if (catalog === undefined) throw invalid('store must be backupBucket() or backupDirectory().');
    this.#catalog = catalog;
    this.#limit = limit;
    this.#retries = retries;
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

  records(): Promise<LineageRecord[]> {
    return this.#limit.race(this.#catalog.readRecords(this.signal));
  }

  writeRecord(record: LineageRecord): Promise<void> {
    return this.#limit.race(this.#catalog.writeRecord(record));
  }

  removeRecord(cluster: number): Promise<void> {
    return this.#limit.race(this.#catalog.removeRecord(cluster, this.signal));
  }

  /** The names of the chains, perhaps among others. */
  folders(): Promise<string[]> {
    return this.#limit.race(this.#files.folders());
  }

  stamps(folder: string, after: string): AsyncIterable<readonly [name: string, FileStamp]> {
    return this.#limit.stream(this.#catalog.stamps!(this.signal).list(folder, after));
  }

  stamp(path: string): Promise<FileStamp | null> {
    return this.#limit.race(this.#catalog.stamps!(this.signal).of(path));
  }

  async openBackup(id: string): Promise<BackupReader> {
    const bytes = (await this.#limit.race(this.#catalog.only(id).load({ signal: this.signal })))!;
    if (ArrayBuffer.isView(bytes)) return new BackupReader(bytes);
    return new BackupReader(untilExpired(this.#limit.stream(bytes), id));
  }

  /** The segments that end at `from` or later, in the order of their ends. */
  list(chain: string, from: LogIndex): Promise<Segment[]> {
    return this.#retrying(() => this.#list(chain, from));
  }

  async #list(chain: string, from: LogIndex): Promise<Segment[]> {
    const segments: Segment[] = [];
    for await (const page of this.#pages(chain, from))
      for (const segment of page) if (segment.last.index >= from) segments.push(segment);
    return segments.sort((a, b) => a.last.index - b.last.index);
  }

  async pathAfter({ position: index, log }: LinkedBackup): Promise<Path> {
    return pathFrom({ index, mark: log?.mark ?? '' }, log ? await this.list(log.chain, index) : []);
  }

  /** Throws a KontikiError for a damaged or newer segment. */
  async *read(
    chain: string,
    segments: readonly Segment[],
    atOnce: number = READS_AT_ONCE,
  ): AsyncGenerator<SegmentContent, void> {
    const reads: Promise<Uint8Array>[] = [];
    for (const [i, segment] of segments.entries()) {
      for (const next of segments.slice(i + reads.length, i + atOnce)) {
        reads.push(this.#files.read(chain, segmentName(next)));
        reads.at(-1)!.catch(() => {});
      }
      const path = `${chain}/${segmentName(segment)}`;
      const readAgain = () => this.#limit.race(this.#files.read(chain, segmentName(segment)));
      const bytes = await this.#limit
        .race(reads.shift()!)
        .catch(error => (this.#mayRetry(error) ? this.#retrying(readAgain) : Promise.reject(error)))
        .catch(error => {
          throw this.#retries !== undefined && isMissing(error) ? expiredError(path, error) : error;
        });
      yield await decodeSegment(bytes, path);
    }
  }

  /** Resolves to the version of the file's stamp, if that is known. */
  async write(
    chain: string,
    segment: Segment,
    content: Omit<SegmentContent, 'path'>,
  ): Promise<string | undefined> {
    const name = segmentName(segment);
    const bytes = await encodeSegment({ path: `${chain}/${name}`, ...content });
    this.signal.throwIfAborted();
    return this.#limit.race(this.#files.write(chain, name, bytes));
  }

  /** Removes the segments that end at `index` or earlier. With Infinity, the folder goes too. */
  async removeUpTo(chain: string, index: LogIndex): Promise<void> {
    if (index > 0) await this.#removeUpTo(chain, index);
    if (index === Number.POSITIVE_INFINITY) await this.#limit.race(this.#files.removeFolder(chain));
  }

  async #retrying<T>(read: () => Promise<T>): Promise<T> {
    if (this.#retries === undefined) return read();
    const { clock, log } = this.#retries;
    const endsAt = clock.now() + RETRY_MS.total;
    for (let ms = RETRY_MS.first; ; ms = Math.min(2 * ms, RETRY_MS.max)) {
      try {
        return await read();
      } catch (error) {
        if (!this.#mayRetry(error) || clock.now() >= endsAt) throw error;
        if (ms === RETRY_MS.first)
          log(
            'warn',
            `${messageOf(error)}. The read is repeated for up to ${RETRY_MS.total / 1000} s.`,
          );
        await this.#limit.race(pause(clock, ms));
      }
    }
  }

  #mayRetry(error: unknown): boolean {
    const isRefused =
      hasCode(error, 'EACCES', 'EPERM', 'EISDIR', 'ENOTDIR') ||
      Object(error).cause?.$metadata?.httpStatusCode === FORBIDDEN;
    return this.#retries !== undefined && !this.signal.aborted && !isRefused && !isMissing(error);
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
