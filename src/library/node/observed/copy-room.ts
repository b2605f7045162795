// Warns while a volume has no room for the copies of its database that a backup or a new member needs.

import type { Volume } from '../../../core/base/files.ts';
import type { LocalProblem } from '../../../core/base/member-status.ts';
import { spareBytesOf } from '../../../core/engine/storage/disk.ts';
import { localProblem } from '../../../shared/health/problems.ts';
import { mebibytes } from '../../../shared/health/resources.ts';

/** A copy in progress takes space without a file name, so the most room within this time counts. */
const WINDOW_MS = 15 * 60_000;

export interface VolumeUse extends Volume {
  readonly databaseBytes: number;
  readonly snapshotBytes: number;
}

export class CopyRoom {
  /** The room for the database and its copies, in falling order. */
  #measured: { readonly at: number; readonly bytes: number }[] = [];

  problems(use: VolumeUse, hasPeers: boolean, now: number): LocalProblem[] {
    const { databaseBytes, snapshotBytes } = use;
    const bytes = spareBytesOf(use) + databaseBytes + snapshotBytes;
    const larger = this.#measured.filter(one => one.bytes > bytes && now - one.at < WINDOW_MS);
    this.#measured = [...larger, { at: now, bytes }];
    // The leader exports the database, and writes that copy into a snapshot file.
    const needed = (hasPeers ? 3 : 2) * databaseBytes;
    if (databaseBytes === 0 || needed <= this.#measured[0]!.bytes) return [];
    return localProblem(
      'DISK_NEARLY_FULL',
      `There is no room to ${hasPeers ? 'replace a member' : 'make a backup'}: copying the database of ${mebibytes(databaseBytes)} needs ${mebibytes(needed - bytes)} more.`,
    );
  }
}
