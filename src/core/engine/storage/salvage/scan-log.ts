// Reads every intact batch of a damaged log, and marks the places where batches are missing. Unlike log/recovery.ts it
// continues after damage and changes nothing.

import { Slab } from '../../../base/slab.ts';
import { ByteReader, WireError } from '../../wire/bytes.ts';
import type { Disk } from '../disk.ts';
import { batchBytes, readBatchHeader, readPayload, SECTOR_BYTES } from '../log/batch.ts';
import { type LogRecord, readRecord } from '../log/record.ts';
import { decodeSegmentHeader, segmentNumbers, segmentPath } from '../log/segment.ts';
import { WindowReader } from '../log/window-reader.ts';
import { type Identity, StorageError } from '../log-store.ts';

/** An intact record, or a gap in which any records may have been lost. */
export type ScannedRecord = LogRecord | { readonly kind: 'gap' };

export interface ScannedLog {
  readonly records: readonly ScannedRecord[];
  /** The ids that the log belongs to; null if neither the caller nor a segment header knows them. */
  readonly owner: Identity | null;
}

/** The alignment of a segment whose header is lost: the default of all releases. */
const USUAL_ALIGN_BYTES = 4096;

/**
 * Reads all intact records of a log that may be damaged, and notes the gaps between them. Segments of another owner are
 * skipped. If `owner` is null, the first intact header decides.
 */
export async function scanLog(disk: Disk, owner: Identity | null): Promise<ScannedLog> {
  const scan = new Scan(owner);
  for (const number of await segmentNumbers(disk)) {
    const path = segmentPath(number);
    const file = await disk.open(path, 'never');
    try {
      await scan.readSegment(await WindowReader.open(file), number, disk.describe(path));
    } finally {
      await file.close();
    }
  }
  return scan.result();
}

class Scan {
  readonly #records: ScannedRecord[] = [];
  readonly #slab = new Slab();
  #owner: Identity | null;
  /** The sequence number and the header CRC of the last intact batch. */
  #sequence = 0;
  #previousCrc = 0;
  /** Whether unreadable bytes follow the last intact batch. */
  #hasDebris = false;

  constructor(owner: Identity | null) {
    this.#owner = owner;
  }

  result(): ScannedLog {
    if (this.#hasDebris) this.#records.push({ kind: 'gap' });
    return { records: this.#records, owner: this.#owner };
  }

  async readSegment(reader: WindowReader, number: number, name: string): Promise<void> {
    let head: ReturnType<typeof decodeSegmentHeader>;
    try {
      const expected = { identity: this.#owner, number, name };
      head = decodeSegmentHeader(reader.window.subarray(0, SECTOR_BYTES), expected);
    } catch (error) {
      if (!(error instanceof StorageError) || error.code !== 'CORRUPT') throw error;
      this.#hasDebris = true;
      return;
    }
    this.#owner ??= head?.header.identity ?? null;
    // A salvaged log starts its sequence numbers again.
    if (head !== null && head.header.firstSequence <= this.#sequence) this.#sequence = -1;
    const align = head?.header.alignBytes ?? USUAL_ALIGN_BYTES;
    for (let at = head === null ? 0 : align; at < reader.size;) {
      if (!reader.holds(at, align)) await reader.load(at, align);
      const rest = reader.window.subarray(at - reader.start);
      const header = readBatchHeader(rest, 0);
      const isOwn = header !== null && (head === null || header.segmentCrc === head.crc);
      if (!isOwn || header.sequence <= this.#sequence) {
        this.#hasDebris ||= !isZero(rest.subarray(0, align));
        at += align;
        continue;
      }
      const total = batchBytes(header.payloadBytes, align);
      if (!reader.holds(at, total)) await reader.load(at, total);
      const isWhole = at + total <= reader.size;
      const payload = isWhole
        ? readPayload(reader.window, at - reader.start, total, header, this.#slab)
        : null;
      this.#add(header, payload === null ? null : decodeRecords(payload));
      at += total;
    }
  }

  #add(
    header: { readonly sequence: number; readonly previousCrc: number; readonly headerCrc: number },
    records: readonly LogRecord[] | null,
  ): void {
    this.#hasDebris = records === null;
    if (records === null) return;
    const follows =
      header.sequence === this.#sequence + 1 && header.previousCrc === this.#previousCrc;
    if (!follows) this.#records.push({ kind: 'gap' });
    for (const record of records) this.#records.push(record);
    this.#sequence = header.sequence;
    this.#previousCrc = header.headerCrc;
  }
}

function decodeRecords(payload: Uint8Array): LogRecord[] | null {
  const reader = new ByteReader(payload);
  const records: LogRecord[] = [];
  try {
    while (reader.remaining > 0) records.push(readRecord(reader));
    return records;
  } catch (error) {
    if (error instanceof WireError) return null;
    throw error;
  }
}

function isZero(bytes: Uint8Array): boolean {
  for (let i = 0; i < bytes.length; i++) if (bytes[i] !== 0) return false;
  return true;
}
