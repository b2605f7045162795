// Reads and verifies a snapshot file: its checksum, summary and records.

import { hexOf } from '../../../core/base/bytes.ts';
import { createHash } from '../../../core/base/hashes.ts';
import type { Host } from '../../../core/base/host.ts';
import { decodeLineage, type Lineage } from '../../../core/members/lineage.ts';
import { ProtoError } from '../../api/proto-error.ts';
import type { Backend } from '../../kv/backend/backend.ts';
import { compareBytes } from '../../kv/bytes.ts';
import type { ImportedChange } from '../../kv/mvcc/store-import.ts';
import { CHECKSUM_BYTES, damaged, SnapshotError } from './bolt-format.ts';
import { BoltReader } from './bolt-reader.ts';
import { copyAccounts, hasPermissions } from './etcd-accounts.ts';
import {
  COMPACTION_BEGUN,
  COMPACTION_DONE,
  decodeChange,
  decodeLease,
  decodeRevision,
  type GrantedLease,
  LINEAGE,
} from './etcd-records.ts';

const STEP_BYTES = 1024 * 1024;
const STEP_CHANGES = 1024;
const SECTOR_BYTES = 512;

/**
 * Called between the steps of a long operation. It may display the progress text, or reject to cancel the operation.
 */
export type Pause = (progress: string) => Promise<void>;

export interface SnapshotSummary {
  /** SHA-256 of the database, in hexadecimal. */
  readonly checksum: string;
  readonly bytes: number;
  readonly revision: number;
  /** -1 when it was never compacted. */
  readonly compactRevision: number;
  /** The number of key versions and tombstones. */
  readonly changes: number;
  readonly leases: number;
  /** Whether authentication was enabled. */
  readonly hasPermissions: boolean;
}

/**
 * Opens a snapshot file for the duration of `use`. Throws a SnapshotError, or the system's error for a file that can't be
 * opened.
 */
export async function withSnapshot<T>(
  host: Pick<Host, 'files'>,
  path: string,
  use: (file: SnapshotFile) => Promise<T>,
): Promise<T> {
  // Pages are read in random order, so a pipe can't be used.
  if ((host.files.statSync(path)?.kind ?? 'file') !== 'file')
    throw new SnapshotError('is not a regular file');
  const file = host.files.openSync(path);
  try {
    return await use(new SnapshotFile(new BoltReader(file)));
  } catch (error) {
    throw error instanceof ProtoError ? damaged(`a record is malformed (${error.message})`) : error;
  } finally {
    file.close();
  }
}

export class SnapshotFile {
  readonly #bolt: BoltReader;

  constructor(bolt: BoltReader) {
    this.#bolt = bolt;
  }

  /** Verifies the whole file and returns its summary. */
  async check(
    { skipHashCheck }: { skipHashCheck: boolean },
    pause: Pause,
  ): Promise<SnapshotSummary> {
    const checksum = await this.#checksum(skipHashCheck, pause);
    if (!this.#bolt.has('key')) throw new SnapshotError('is a database of another program');
    const compactRevision = this.#compactRevision();
    const { changes, last } = await this.#countChanges(pause);
    let leases = 0;
    for (const _ of this.leases()) leases += 1;
    const revision = Math.max(last, compactRevision);
    return {
      checksum,
      bytes: this.#bolt.fileBytes,
      revision,
      compactRevision,
      changes,
      leases,
      hasPermissions: hasPermissions(this.#bolt),
    };
  }

  /** Yields the changes in revision order, in batches of bounded size. */
  *changes(): Generator<ImportedChange[]> {
    const batch: ImportedChange[] = [];
    let bytes = 0;
    for (const { key, value } of this.#bolt.entries('key')) {
      batch.push(decodeChange(key, value));
      bytes += value.length;
      if (bytes < STEP_BYTES && batch.length < STEP_CHANGES) continue;
      yield batch.splice(0);
      bytes = 0;
    }
    if (batch.length > 0) yield batch;
  }

  *leases(): Generator<GrantedLease> {
    for (const { value } of this.#bolt.entries('lease')) yield decodeLease(value);
  }

  /** Null in a snapshot of etcd or of 0.4. Only check() verifies it. */
  lineage(): Lineage | null {
    const stored = this.#bolt.get('meta', LINEAGE);
    return stored === undefined ? null : decodeLineage(stored);
  }

  copyAccountsTo(backend: Backend): void {
    copyAccounts(this.#bolt, backend);
  }

  async #countChanges(pause: Pause): Promise<{ changes: number; last: number }> {
    const found = { changes: 0, last: 1 };
    for (const batch of this.changes()) {
      found.changes += batch.filter(({ kv }) => kv.key.length > 0).length;
      found.last = batch.at(-1)!.revision.main;
      await pause(`checking the records: ${found.changes}`);
    }
    return found;
  }

  #compactRevision(): number {
    const stored = [COMPACTION_BEGUN, COMPACTION_DONE].map(name => this.#bolt.get('meta', name));
    return Math.max(
      ...stored.map(bytes => (bytes === undefined ? -1 : decodeRevision(bytes).main)),
    );
  }

  async #checksum(isSkipped: boolean, pause: Pause): Promise<string> {
    const rest = this.#bolt.fileBytes % SECTOR_BYTES;
    if (rest !== CHECKSUM_BYTES && !isSkipped) {
      throw new SnapshotError(
        "has no checksum at its end: it is cut short, or a copy of etcd's member/snap/db, which needs --skip-hash-check",
      );
    }
    const end = this.#bolt.fileBytes - rest;
    const digest = await this.#hashUpTo(end, pause);
    if (isSkipped || compareBytes(digest, this.#bolt.read({ at: end, length: rest })) === 0)
      return hexOf(digest);
    throw damaged('its content does not match its checksum');
  }

  async #hashUpTo(end: number, pause: Pause): Promise<Uint8Array> {
    const hash = createHash('sha256');
    const buffer = new Uint8Array(Math.min(end, STEP_BYTES));
    for (let at = 0; at < end; at += STEP_BYTES) {
      hash.update(this.#bolt.read({ at, length: Math.min(STEP_BYTES, end - at) }, buffer));
      await pause(`checking the checksum: ${Math.floor((100 * at) / end)} %`);
    }
    return hash.digest();
  }
}
