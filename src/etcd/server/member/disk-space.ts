// Gives disk space back: defragments the database on request or when most of its file is free, and releases the log
// with it. Also keeps the reserve (disk-reserve.ts), and tells the alarms when the volume is too full for writes.

import { explain } from '../../../core/base/advice/advice.ts';
import { every, type Timer } from '../../../core/base/clock.ts';
import { messageOf } from '../../../core/base/errors.ts';
import type { Volume } from '../../../core/base/files.ts';
import type { Host } from '../../../core/base/host.ts';
import { memberDir } from '../files/data-dir.ts';
import {
  createReserve,
  hasReserve,
  hasRoomForReserve,
  reserveBytes,
  wantsReserve,
} from './disk-reserve.ts';
import type { Member } from './member.ts';

const MIB = 1024 * 1024;
const POLL_MS = 1000;
/** The file is defragmented automatically once it exceeds twice its live data plus this. */
const SLACK_BYTES = 16 * MIB;
/** The pause after a failed attempt to defragment automatically or to create the reserve. */
const RETRY_MS = 60_000;
const PROGRESS_MS = 5000;
/** A write takes space in the log, in the database, and in the pages that the database copies for it. */
const DISK_BYTES_PER_BYTE = 3;

export class DiskSpace {
  /** As last measured. */
  volume: Volume = { totalBytes: Infinity, freeBytes: Infinity };
  readonly #host: Host;
  readonly #member: Member;
  readonly #directory: string;
  readonly #timer: Timer;
  #defragmenting: Promise<void> | null = null;
  #defragmentAt = 0;
  #reserveAt = 0;
  #isLow = false;
  /** The size of the writes that may be admitted until the next poll. */
  #allowedBytes = Infinity;

  constructor(member: Member) {
    this.#member = member;
    this.#host = member.host;
    this.#timer = every(member.host.background, POLL_MS, () => this.#poll());
    this.#directory = memberDir(member.config.dataDir);
    this.#poll();
  }

  /** False if the reserve is used up, and the remaining space is needed to delete, compact and defragment. */
  fits(bytes: number): boolean {
    return bytes < this.#allowedBytes;
  }

  /** Counts an admitted write, which may reach the disk before the volume is measured again. */
  spend(bytes: number): void {
    this.#allowedBytes -= bytes;
  }

  /** Removes all compacted versions and shrinks the file. Rejects if that fails; the old file then stays in use. */
  async defragment(): Promise<void> {
    // A run that is in flight may have copied versions that are compacted by now.
    await this.#defragmenting?.catch(() => {});
    this.#defragmenting ??= this.#defragment().finally(() => {
      this.#defragmenting = null;
    });
    return this.#defragmenting;
  }

  stop(): void {
    this.#timer.cancel();
  }

  async #defragment(): Promise<void> {
    const { kv, driver, sweeper, size, logger } = this.#member;
    await new Promise<void>(resolve => sweeper.whenSwept(resolve));
    // The log goes first, because the copy may need its space.
    await driver.releaseLog();
    if (kv.isClosed) throw new Error('the member is stopping');
    const { totalBytes, inUseBytes } = kv.size();
    const startedAt = this.#host.clock.now();
    let loggedAt = startedAt;
    logger.info('defragmenting', { 'file-bytes': totalBytes, 'in-use-bytes': inUseBytes });
    await kv.store.backend.defragment?.(copiedBytes => {
      if (this.#host.clock.now() - loggedAt < PROGRESS_MS) return;
      loggedAt = this.#host.clock.now();
      logger.info('defragmenting', { 'copied-bytes': copiedBytes, 'in-use-bytes': inUseBytes });
    });
    if (kv.isClosed) throw new Error('the member is stopping');
    size.invalidate();
    const ms = Math.round(this.#host.clock.now() - startedAt);
    logger.info('defragmented', { 'file-bytes': size.get().totalBytes, ms });
    this.#checkVolume();
  }

  #poll(): void {
    const { kv, size, config, stopping, logger } = this.#member;
    if (kv.isClosed || stopping) return;
    this.#checkVolume();
    const { totalBytes, inUseBytes } = size.get();
    // On a full volume, any gain is worth the copy.
    const isMostlyFree = totalBytes > 2 * inUseBytes + (this.#isLow ? MIB : SLACK_BYTES);
    const isIdle = this.#defragmenting === null && this.#host.clock.now() >= this.#defragmentAt;
    if (!config.autoDefrag || !isMostlyFree || !isIdle || !kv.isSwept) return;
    this.defragment().catch(error => {
      this.#defragmentAt = this.#host.clock.now() + RETRY_MS;
      if (!kv.isClosed) logger.warn('could not defragment', { error: messageOf(error) });
    });
  }

  #checkVolume(): void {
    const { driver, logger } = this.#member;
    const volume = this.#host.files.volumeOf(this.#directory);
    this.volume = volume;
    const isReserved = hasReserve(this.#host, this.#directory);
    const isScarce = !isReserved && !hasRoomForReserve(volume);
    this.#allowedBytes = isScarce ? this.#roomIn(volume) / DISK_BYTES_PER_BYTE : Infinity;
    const isLow = this.#allowedBytes <= 0;
    if (isLow) void driver.releaseLog();
    if (isLow && !this.#isLow) {
      const { text, advice } = explain(
        'the volume is nearly full, so this member refuses writes that add data',
        [{ action: 'shrinkStore' }],
      );
      logger.warn(text, { 'free-bytes': volume.freeBytes });
      logger.advise?.(advice);
    }
    this.#isLow = isLow;
    if (!isReserved && wantsReserve(volume)) this.#reserve(volume);
  }

  /** The space that writes may take without touching the share of the missing reserve. */
  #roomIn(volume: Volume): number {
    const { kv, size } = this.#member;
    const { totalBytes, inUseBytes } = size.get();
    const reserve = reserveBytes(volume);
    // Free pages in the database take writes even if there is no room to defragment. Only the log grows then.
    const inFreePages = Math.min(totalBytes - inUseBytes - reserve, volume.freeBytes - reserve / 2);
    return Math.max(volume.freeBytes - reserve, inFreePages) - kv.backlogBytes;
  }

  #reserve(volume: Volume): void {
    if (this.#host.clock.now() < this.#reserveAt) return;
    this.#reserveAt = this.#host.clock.now() + RETRY_MS;
    createReserve(this.#host, this.#directory, volume).then(
      () => (this.#reserveAt = 0),
      error =>
        this.#member.logger.warn('could not reserve disk space', { error: messageOf(error) }),
    );
  }
}
