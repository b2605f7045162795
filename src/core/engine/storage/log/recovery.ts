// Reads the log after a restart, and distinguishes a torn write from damage.
//
// Batch n+1 is written only after batch n is durable. So a crash can leave only the last batch incomplete, and that
// batch was never acknowledged. At the first position without an intact batch, there are two cases:
//
// - Damage, if anything proves that this batch was once complete: an intact batch with a higher sequence number further
//   on, a following segment, or its own stamps (see batch.ts). The node refuses to start (CORRUPT), and nothing is
//   truncated.
// - Otherwise a torn tail or the end of the log: at least one of its sectors was never written. The tail is truncated
//   durably, and the log continues in a new segment.
//
// No acknowledged batch is ever dropped silently, with one exception that no single disk can exclude: the last batch
// before the crash, if a whole sector of it reads as zeros, or if the disk confirmed the write and lost it. A clean
// close and every restart write another batch after it, so the exception is limited to the last write before a crash. A
// disk that loses more is detected by a leader that has counted the lost acknowledgements (raft/extensions/evidence.ts).
//
// The last accepted batch is written again before the log is used: after a process crash it may be only in the page
// cache, and the node must not act on data that the next power loss could remove. A sync alone is not enough, because
// Linux marks the pages as clean after a failed sync.

import { Slab } from '../../../base/slab.ts';
import type { LogIndex, PersistentState } from '../../raft/types.ts';
import { WireError } from '../../wire/bytes.ts';
import { type Disk, type DiskFile, type Path, writeAndSync } from '../disk.ts';
import { DAMAGE_ADVICE, type Identity, StorageError } from '../log-store.ts';
import {
  type BatchHeader,
  batchBytes,
  isStamped,
  readBatchHeader,
  readPayload,
  SECTOR_BYTES,
} from './batch.ts';
import type { LogShape } from './log-shape.ts';
import { Replay } from './replay.ts';
import {
  decodeSegmentHeader,
  LOG_DIR,
  type SegmentHeader,
  segmentNumbers,
  segmentPath,
} from './segment.ts';
import { WindowReader } from './window-reader.ts';

const FIRST_SEGMENT = 1;
const FIRST_SEQUENCE = 1;

/** A segment that is complete. */
export interface SegmentSummary {
  readonly number: number;
  readonly usedBytes: number;
  /** The highest index of an entry in it; 0 when nothing in it is needed any more. */
  readonly maxIndex: LogIndex;
}

export interface RecoveredLog {
  /** Null when the log is empty: bootstrap() has not completed. */
  readonly state: PersistentState | null;
  readonly shape: LogShape | null;
  readonly segments: readonly SegmentSummary[];
  readonly nextNumber: number;
  readonly nextSequence: number;
  readonly previousCrc: number;
  /** Messages for the operator about what recovery found and did; empty after a clean close. */
  readonly warnings: readonly string[];
}

interface OpenSegment {
  readonly number: number;
  readonly path: Path;
  readonly name: string;
  readonly file: DiskFile;
  readonly reader: WindowReader;
  /** Null: the header was never completely written. */
  readonly head: { readonly header: SegmentHeader; readonly crc: number } | null;
}

/** Reads the log's segments after a restart, and throws if they are damaged. A null identity accepts the segments of any node. */
export async function recoverLog(
  disk: Disk,
  identity: Identity | null,
  trailingEntries: number,
): Promise<RecoveredLog> {
  return new Recovery(disk, identity, trailingEntries).run();
}

class Recovery {
  readonly #disk: Disk;
  readonly #identity: Identity | null;
  readonly #replay: Replay;
  #segments: SegmentSummary[] = [];
  readonly #warnings: string[] = [];
  readonly #files = new Set<DiskFile>();
  readonly #slab = new Slab();
  /** The number of the batch that is expected next. */
  #sequence = FIRST_SEQUENCE;
  #previousCrc = 0;
  /** The offset of the last accepted write in its segment. */
  #lastAt = 0;

  constructor(disk: Disk, identity: Identity | null, trailingEntries: number) {
    this.#disk = disk;
    this.#identity = identity;
    this.#replay = new Replay(trailingEntries);
  }

  async run(): Promise<RecoveredLog> {
    try {
      const numbers = await this.#numbers();
      let current: OpenSegment | null = null;
      let unused: OpenSegment | null = null;
      for (const number of numbers) {
        const next = await this.#open(number);
        if (next.head === null) {
          this.#checkUnused(next, numbers);
          unused = next;
          continue;
        }
        if (current !== null) await this.#finishSegment(current, next);
        current = next;
      }
      const end = current === null ? 0 : await this.#readLast(current);
      // Only now is it known which batch the unused segment would have begun with.
      if (unused !== null) await this.#discardUnused(unused);
      if (current !== null) await this.#finishLast(current, end);
      // The removal need not be synced: the file was empty, and creating the next segment syncs the directory.
      return this.#result();
    } finally {
      for (const file of this.#files) await file.close();
    }
  }

  async #numbers(): Promise<number[]> {
    const numbers = await segmentNumbers(this.#disk);
    for (let i = 1; i < numbers.length; i++) {
      const missing = numbers[i - 1]! + 1;
      if (numbers[i] !== missing) {
        throw damaged(this.#disk.describe(segmentPath(missing)), 'the file is missing');
      }
    }
    return numbers;
  }

  async #open(number: number): Promise<OpenSegment> {
    const path = segmentPath(number);
    const name = this.#disk.describe(path);
    const file = await this.#disk.open(path, 'never');
    this.#files.add(file);
    const reader = await WindowReader.open(file);
    const sector = reader.window.subarray(0, SECTOR_BYTES);
    const head = decodeSegmentHeader(sector, { identity: this.#identity, number, name });
    if (head === null && isStamped(sector, 0, SECTOR_BYTES)) {
      throw damaged(name, 'its header does not match its checksum');
    }
    return { number, path, name, file, reader, head };
  }

  #checkUnused(segment: OpenSegment, numbers: readonly number[]): void {
    if (numbers.at(-1) !== segment.number) {
      throw damaged(segment.name, 'its header is missing, and later segments exist');
    }
    // Older segments are removed only when a newer one is in use.
    if (numbers.length === 1 && segment.number !== FIRST_SEGMENT) {
      throw damaged(segment.name, 'its header is missing');
    }
  }

  /**
   * Removes a segment without a header, or throws if a later batch in it shows that it is damaged. Its first batch is
   * written together with the header, so that batch may exist even if a crash lost the header.
   */
  async #discardUnused(segment: OpenSegment): Promise<void> {
    const later = await this.#findLater(segment, SECTOR_BYTES, null);
    if (later !== null) throw damaged(segment.name, `its header is missing, but ${later}`);
    await this.#discard(segment);
  }

  async #discard(segment: OpenSegment): Promise<void> {
    await this.#close(segment);
    await this.#disk.remove(segment.path);
  }

  async #close(segment: OpenSegment): Promise<void> {
    this.#files.delete(segment.file);
    await segment.file.close();
  }

  /** Reads a segment to the end that its successor's header states. */
  async #finishSegment(segment: OpenSegment, next: OpenSegment): Promise<void> {
    const { firstSequence, previousCrc } = next.head!.header;
    const end = await this.#readBatches(segment, firstSequence);
    if (this.#sequence !== firstSequence || this.#previousCrc !== previousCrc) {
      const wanted = `${next.name} continues after batch ${firstSequence - 1}`;
      throw damaged(segment.name, `batch ${this.#sequence} is not readable, but ${wanted}`, end);
    }
    this.#addSegment(segment.number, end);
    await this.#close(segment);
  }

  /** Replays the last segment, and returns the offset at which the log ends. */
  async #readLast(segment: OpenSegment): Promise<number> {
    const end = await this.#readBatches(segment, Number.POSITIVE_INFINITY);
    await this.#checkTail(segment, end);
    return end;
  }

  async #finishLast(segment: OpenSegment, end: number): Promise<void> {
    const { header } = segment.head!;
    if (this.#sequence === header.firstSequence) {
      // The header was written and its preamble was torn: the roll never happened.
      this.#warnings.push(`${segment.name} was begun but not completed; removed`);
      await this.#discard(segment);
      return;
    }
    await segment.file.truncate(end);
    // Rewriting identical bytes is safe: even if this write is torn, no durable byte changes.
    const from = this.#lastAt;
    const bytes = await bytesAt(segment.reader, from, end - from);
    await writeAndSync(segment.file, from, bytes);
    this.#addSegment(segment.number, end);
  }

  #addSegment(number: number, usedBytes: number): void {
    const { maxIndex, droppedAll } = this.#replay.takeSegmentSummary();
    if (droppedAll) this.#segments = this.#segments.map(one => ({ ...one, maxIndex: 0 }));
    this.#segments.push({ number, usedBytes, maxIndex });
  }

  /** Replays intact batches up to `endSequence`; returns where they end. */
  async #readBatches(segment: OpenSegment, endSequence: number): Promise<number> {
    const { header, crc } = segment.head!;
    const { reader } = segment;
    if (this.#replay.shape === null) {
      this.#sequence = header.firstSequence;
      this.#previousCrc = header.previousCrc;
    }
    let at = header.alignBytes;
    while (this.#sequence < endSequence) {
      if (!reader.holds(at, SECTOR_BYTES)) await reader.load(at, SECTOR_BYTES);
      const head = readBatchHeader(reader.window, at - reader.start);
      if (head === null || !this.#continues(head, crc)) break;
      const total = batchBytes(head.payloadBytes, header.alignBytes);
      if (at + total > reader.size) break;
      if (!reader.holds(at, total)) await reader.load(at, total);
      const payload = readPayload(reader.window, at - reader.start, total, head, this.#slab);
      if (payload === null) break;
      this.#replayBatch(segment, at, payload);
      // The first batch and the header before it are one write.
      this.#lastAt = at === header.alignBytes ? 0 : at;
      this.#sequence += 1;
      this.#previousCrc = head.headerCrc;
      at += total;
    }
    return at;
  }

  #continues(head: BatchHeader, segmentCrc: number): boolean {
    return (
      head.segmentCrc === segmentCrc &&
      head.sequence === this.#sequence &&
      head.previousCrc === this.#previousCrc
    );
  }

  #replayBatch(segment: OpenSegment, at: number, payload: Uint8Array): void {
    try {
      this.#replay.batch(payload);
    } catch (error) {
      if (!(error instanceof WireError)) throw error;
      throw damaged(segment.name, `batch ${this.#sequence}: ${error.message}`, at);
    }
  }

  /** Checks that the log really ends at the first batch that is not intact; throws if it is damaged there. */
  async #checkTail(segment: OpenSegment, at: number): Promise<void> {
    const { header, crc } = segment.head!;
    const { reader } = segment;
    const sector = await bytesAt(reader, at, SECTOR_BYTES);
    const batch = `batch ${this.#sequence}`;
    const head = readBatchHeader(sector, 0);
    if (head !== null && !this.#continues(head, crc)) {
      throw damaged(segment.name, `a different batch was found where ${batch} was expected`, at);
    }
    if (head !== null) {
      const total = batchBytes(head.payloadBytes, header.alignBytes);
      const bytes = await bytesAt(reader, at, total);
      if (isStamped(bytes, 0, total)) {
        throw damaged(segment.name, `${batch} was complete, but its checksum does not match`, at);
      }
    } else if (isStamped(sector, 0, SECTOR_BYTES)) {
      throw damaged(segment.name, `${batch} was written, but its header is not readable`, at);
    }
    const later = await this.#findLater(segment, at + SECTOR_BYTES, crc);
    if (later !== null) throw damaged(segment.name, `${batch} is not readable, but ${later}`, at);
    if (sector.some(byte => byte !== 0)) {
      this.#warnings.push(
        `${segment.name}: ${batch} at offset ${at} was cut short by a crash before it was ` +
          'acknowledged; removed',
      );
    }
  }

  /** Searches for an intact header of a batch after the expected one. Returns a description of it, or null. */
  async #findLater(
    segment: OpenSegment,
    from: number,
    segmentCrc: number | null,
  ): Promise<string | null> {
    const { reader } = segment;
    let at = from;
    while (at < reader.size) {
      const bytes = await reader.sectors(at);
      for (let i = 0; i < bytes.length; i += SECTOR_BYTES) {
        const head = readBatchHeader(bytes, i);
        if (head === null || head.sequence <= this.#sequence) continue;
        // The body must not end with `return`. Turbopack then takes `i += SECTOR_BYTES` for dead code, and drops its import.
        if (segmentCrc === null || head.segmentCrc === segmentCrc)
          return `batch ${head.sequence} at offset ${at + i} is intact`;
      }
      at += bytes.length;
    }
    return null;
  }

  #result(): RecoveredLog {
    let state: PersistentState | null;
    try {
      state = this.#replay.finish();
    } catch (error) {
      throw damaged(this.#disk.describe(LOG_DIR), (error as Error).message);
    }
    return {
      state,
      shape: this.#replay.shape,
      segments: this.#segments,
      nextNumber: (this.#segments.at(-1)?.number ?? FIRST_SEGMENT - 1) + 1,
      nextSequence: this.#sequence,
      previousCrc: this.#previousCrc,
      warnings: this.#warnings,
    };
  }
}

/** Reads `length` bytes, or fewer at the end of the file. The result is valid until the window moves. */
async function bytesAt(reader: WindowReader, at: number, length: number): Promise<Uint8Array> {
  if (!reader.holds(at, length)) await reader.load(at, length);
  const from = at - reader.start;
  return reader.window.subarray(from, from + length);
}

function damaged(name: string, what: string, offset?: number): StorageError {
  const where = offset === undefined ? '' : ` at offset ${offset}`;
  return new StorageError(
    'CORRUPT',
    `${name} is damaged${where}: ${what}. Acknowledged data may be lost, so this node must not ` +
      `vote with it. Check the disk. ${DAMAGE_ADVICE}`,
  );
}
