// The format of a library backup:
//
//     "KONTIKI-BACKUP\n" version(1)
//     length(4) bytes crc(4)      blocks: the header as JSON, then the state machine's image (machine-image.ts)
//     0(4) crc(4)                 the end
//
// If the header has `journalBytes`, blocks with that many bytes of a journal precede the image.
//
// Version 2 is followed by the first release that reads it, and each block of its image is compressed.
//
// Numbers are little-endian. Each CRC-32C covers everything before it except earlier CRCs, so a block is verified before
// it is used, and a missing or misplaced block is detected.

import { KontikiError } from '../../../core/base/errors.ts';
import { newerFormat, RELEASE_BYTES } from '../../../core/base/newer-data.ts';
import type { LogIndex } from '../../../core/engine/raft/types.ts';
import { ByteWriter } from '../../../core/engine/wire/bytes.ts';
import { crc32c } from '../../../core/engine/wire/crc32c.ts';
import { type Lineage, parseLineage } from '../../../core/members/lineage.ts';
import { ByteQueue } from '../formats/machine-image.ts';
import { compress, decompress } from './compression.ts';
import { type ChainLink, parseChain, parseLink } from './log/chain.ts';

/** The schedule under which a backup was made. Absent without one, and before 0.10. The property names are stored. */
export interface ScheduleStamp {
  /** The length of `keep` periods. */
  readonly keepMs?: number;
  /** The backup was due, and so counts towards `keep`. */
  readonly isTimed?: true;
}

/** The header of a backup or checkpoint. The property names are stored. */
export interface BackupHeader extends ScheduleStamp {
  readonly cluster: number;
  readonly index: LogIndex;
  /** No fencing token above this one had been given out. */
  readonly token: number;
  /** Milliseconds since 1970. */
  readonly time: number;
  /** Only in a checkpoint: its generation, the format version of its cluster, and the option `cluster`. */
  readonly generation?: number;
  readonly formats?: number;
  readonly service?: string;
  /** Absent in the backups of instances and of 0.4, which ignores it. */
  readonly lineage?: Lineage;
  /** The stored log that continues this backup. Only in version 2. */
  readonly log?: ChainLink;
  /** The id that the cluster's history has taken at a fork (core/members/histories.ts). */
  readonly history?: number;
}

/** The bytes of a backup, whole or as a stream. */
export type BackupBytes = Uint8Array | Iterable<Uint8Array> | AsyncIterable<Uint8Array>;

const encoder = new TextEncoder();
const MAGIC = encoder.encode('KONTIKI-BACKUP\n');
const PLAIN = 1;
const COMPRESSED = 2;
const COMPRESSED_SINCE = encoder.encode('0.9.0'.padEnd(RELEASE_BYTES));
/** The content of a compressed block. Random data grows a little. */
const EXPANDED_BYTES_MAX = 1024 * 1024;
const BLOCK_BYTES_MAX = 64 * 1024;
const WORD_BYTES = 4;
/** The most bytes of a backup that must be read to get its header. */
export const HEADER_BYTES_MAX: number =
  MAGIC.length + 1 + RELEASE_BYTES + BLOCK_BYTES_MAX + 2 * WORD_BYTES;
/** The last millisecond of the year 2200. Later times would give log indexes that are no safe integers. */
const TIME_MAX = 7_289_654_399_999;
const HAS_JOURNAL =
  'this file has a journal, so it can be restored only as the checkpoint of replicas without disks: docs/guide/stores.md';

/**
 * Yields the bytes of an uncompressed backup.
 * @param image Chunks of at most 64 KiB.
 * @param journal Continues the image. Only in a checkpoint that is set aside, from cluster format 9 on.
 */
export function writeBackup(
  header: BackupHeader,
  image: AsyncIterable<Uint8Array>,
  journal?: Uint8Array,
): AsyncGenerator<Uint8Array, void> {
  return writeBlocks(Uint8Array.of(...MAGIC, PLAIN), header, image, journal);
}

/** Yields the bytes of a compressed backup, which a SQLite database gets from cluster format 10 on. */
export function writeCompressedBackup(
  header: BackupHeader,
  image: AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array, void> {
  return writeBlocks(
    Uint8Array.of(...MAGIC, COMPRESSED, ...COMPRESSED_SINCE),
    header,
    compressed(image),
  );
}

async function* compressed(image: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void> {
  const block = new ByteWriter();
  for await (const piece of image) {
    if (block.length + piece.length > EXPANDED_BYTES_MAX) {
      yield await compress(block.view());
      block.reset();
    }
    block.raw(piece);
  }
  yield await compress(block.view());
}

async function* writeBlocks(
  head: Uint8Array,
  header: BackupHeader,
  image: AsyncIterable<Uint8Array>,
  journal?: Uint8Array,
): AsyncGenerator<Uint8Array, void> {
  let crc = crc32c(head);
  const block = (bytes: Uint8Array): Uint8Array => {
    const out = new Uint8Array(bytes.length + 2 * WORD_BYTES);
    const view = new DataView(out.buffer);
    view.setUint32(0, bytes.length, true);
    out.set(bytes, WORD_BYTES);
    crc = crc32c(out, 0, out.length - WORD_BYTES, crc);
    view.setUint32(out.length - WORD_BYTES, crc, true);
    return out;
  };
  yield head;
  yield block(encoder.encode(JSON.stringify({ ...header, journalBytes: journal?.length })));
  if (journal) for await (const piece of piecesOf(journal)) yield block(piece);
  for await (const piece of image) if (piece.length > 0) yield block(piece);
  yield block(new Uint8Array(0));
}

/** Reads one backup: first header(), then image(). Both throw a KontikiError for a damaged or newer backup. */
export class BackupReader {
  readonly #pieces: AsyncGenerator<Uint8Array, void>;
  readonly #queue = new ByteQueue();
  #crc = 0;
  #bytes = 0;
  #unreadJournalBytes = 0;
  #isCompressed = false;

  constructor(content: BackupBytes) {
    this.#pieces = piecesOf(content);
  }

  /** Identifies the backup, once the image has been read to its end. */
  get checksum(): string {
    return `${this.#crc.toString(16).padStart(8, '0')}-${this.#bytes}`;
  }

  /** The number of bytes that have been read. */
  get bytes(): number {
    return this.#bytes;
  }

  async header(): Promise<BackupHeader> {
    try {
      await this.#readVersion();
      const { journalBytes, ...header } = parseHeader(await this.#block());
      this.#unreadJournalBytes = journalBytes;
      return header;
    } catch (error) {
      await this.close();
      throw error;
    }
  }

  /** Whether journal() must be called before image(). */
  get hasJournal(): boolean {
    return this.#unreadJournalBytes > 0;
  }

  async journal(): Promise<Uint8Array> {
    const journal = new ByteWriter();
    try {
      while (journal.length < this.#unreadJournalBytes) journal.raw(await this.#block());
    } catch (error) {
      await this.close();
      throw error;
    }
    this.#unreadJournalBytes = 0;
    return journal.view();
  }

  async *image(): AsyncGenerator<Uint8Array, void> {
    try {
      if (this.hasJournal) throw new KontikiError('STORAGE_MISMATCH', 'not-applied', HAS_JOURNAL);
      const max = this.#isCompressed ? EXPANDED_BYTES_MAX + BLOCK_BYTES_MAX : BLOCK_BYTES_MAX;
      for (let block = await this.#block(max); block.length > 0; block = await this.#block(max)) {
        if (this.#isCompressed) yield* piecesOf(await expanded(block));
        else yield block;
      }
      if (await this.#fill(1)) throw damaged('more bytes follow its end');
    } finally {
      await this.close();
    }
  }

  async close(): Promise<void> {
    await this.#pieces.return();
  }

  async #readVersion(): Promise<void> {
    const head = await this.#take(MAGIC.length + 1);
    const found = head[MAGIC.length]!;
    if (MAGIC.some((byte, i) => byte !== head[i]) || found < PLAIN)
      throw damaged('it does not begin like a backup of a node');
    this.#crc = crc32c(head);
    if (found === PLAIN) return;
    const release = await this.#take(RELEASE_BYTES);
    this.#crc = crc32c(release, 0, RELEASE_BYTES, this.#crc);
    this.#isCompressed = found === COMPRESSED;
    if (this.#isCompressed) return;
    const text = newerFormat('the backup', { found, known: COMPRESSED }, release);
    throw new KontikiError('STORAGE_VERSION', 'not-applied', text);
  }

  async #block(bytesMax = BLOCK_BYTES_MAX): Promise<Uint8Array> {
    const at = this.#bytes;
    const head = await this.#take(WORD_BYTES);
    if (wordOf(head) > bytesMax) throw damaged(`the block at byte ${at} is too long`);
    const bytes = await this.#take(wordOf(head));
    this.#crc = crc32c(bytes, 0, bytes.length, crc32c(head, 0, WORD_BYTES, this.#crc));
    if (wordOf(await this.#take(WORD_BYTES)) === this.#crc) return bytes;
    throw damaged(`the block at byte ${at} does not match its checksum`);
  }

  async #take(length: number): Promise<Uint8Array> {
    if (!(await this.#fill(length)))
      throw damaged(`it is cut short after ${this.#bytes + this.#queue.length} bytes`);
    this.#bytes += length;
    return this.#queue.take(length);
  }

  /** Returns false if the content ends before `length` bytes are queued. */
  async #fill(length: number): Promise<boolean> {
    while (this.#queue.length < length) {
      const { done, value } = await this.#pieces.next();
      if (done === true) return false;
      this.#queue.push(value);
    }
    return true;
  }
}

/** Reads the whole backup, and throws if it is damaged. */
export async function verifyBackup(
  content: BackupBytes,
): Promise<BackupHeader & { readonly checksum: string; readonly bytes: number }> {
  const reader = new BackupReader(content);
  const header = await reader.header();
  if (reader.hasJournal) await reader.journal();
  for await (const _ of reader.image());
  return { ...header, checksum: reader.checksum, bytes: reader.bytes };
}

async function* piecesOf(content: BackupBytes): AsyncGenerator<Uint8Array, void> {
  for await (const chunk of ArrayBuffer.isView(content) ? [content] : content) {
    if (!ArrayBuffer.isView(chunk)) {
      const text = `a backup consists of bytes (Uint8Array or Buffer), but a ${typeof chunk} was read.`;
      throw new KontikiError('INVALID_OPTION', 'not-applied', text);
    }
    for (let at = 0; at < chunk.length; at += BLOCK_BYTES_MAX)
      yield chunk.subarray(at, at + BLOCK_BYTES_MAX);
  }
}

function expanded(block: Uint8Array): Promise<Uint8Array> {
  return decompress(block, EXPANDED_BYTES_MAX).catch(() =>
    Promise.reject(damaged("a block can't be decompressed")),
  );
}

function parseHeader(bytes: Uint8Array): BackupHeader & { readonly journalBytes: number } {
  try {
    const fields = JSON.parse(new TextDecoder().decode(bytes));
    const { cluster, index, token, time, generation, formats, service, journalBytes = 0 } = fields;
    const lineage = parseLineage(fields.lineage);
    const log = parseLink(fields.log);
    // A member of 0.9 records the history only in the name of the chain.
    const history = fields.history ?? parseChain(log?.chain ?? '')?.history;
    const more = generation === undefined ? {} : { generation, formats };
    const header = { cluster, index, token, time, journalBytes, ...more };
    const isCount = (value: number) => Number.isSafeInteger(value) && value >= 0;
    if (Object.values(header).every(isCount) && time <= TIME_MAX)
      return {
        ...header,
        ...(typeof service === 'string' && { service }),
        ...(lineage && { lineage }),
        ...(isCount(history) && { history }),
        ...(isCount(fields.keepMs) && { keepMs: fields.keepMs }),
        ...(fields.isTimed === true && { isTimed: true }),
        ...(log && { log }),
      };
  } catch {
    // Reported below, like a header with wrong values.
  }
  throw damaged('its header is invalid');
}

function wordOf(bytes: Uint8Array): number {
  return new DataView(bytes.buffer, bytes.byteOffset).getUint32(0, true);
}

function damaged(why: string): KontikiError {
  return new KontikiError('STORAGE_CORRUPT', 'not-applied', `the backup is damaged: ${why}.`);
}
