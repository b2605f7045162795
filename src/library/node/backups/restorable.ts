// Finds the latest time that a directory or bucket can restore, from its newest backup and the segments after it.
// Reading all of those each time would cost too much, so a file is read only if its stamp gives a reason.

import { type FileStamp, hasCode, isMissing } from '../../../core/base/files.ts';
import type { LogIndex } from '../../../core/engine/raft/types.ts';
import { isFromElsewhere, type Lineage } from '../../../core/members/lineage.ts';
import { UNKNOWN_CLUSTER } from '../../../core/members/start/choose-backup.ts';
import type { CatalogBackup } from './catalog.ts';
import { parseSegment, pathFrom, type Segment, segmentName, sortKey } from './log/chain.ts';
import type { OwnHistory } from './log/own-history.ts';
import { isDamage } from './log/segment-format.ts';
import type { StoredLog } from './log/stored-log.ts';

export interface ChainPoint {
  /** Undefined without continuous backup. */
  readonly chain: string | undefined;
  readonly index: LogIndex;
}

export interface Restorable extends ChainPoint {
  readonly is: 'restorable';
  /** An export of this time has every write up to `index`. */
  readonly time: number;
  /** The number of segments after the backup. */
  readonly segments: number;
  /** The paths of the backup and, if there is one, of the last segment. */
  readonly ends: readonly [backup: string, segment?: string];
}

export interface Shortfall {
  /** `absent`: a backup is not there. `broken`: a file is damaged, or segments are missing. `forked`: a clone has added segments. */
  readonly is: 'absent' | 'broken' | 'forked';
  readonly why: string;
}

export interface Expectation {
  readonly own: OwnHistory;
  readonly lineage: Lineage | null;
  /** The date of the newest backup that a leader has made by itself. */
  readonly since: number;
  /** The last entry that is known to have been stored. */
  readonly stored: ChainPoint | null;
  readonly wall: number;
}

/** Longer than the pause between two checks, so that a new leader reads what its predecessor may not have seen. */
const RECENT_MS = 360_000;
/** A file that has changed this long after the date in its name was copied or replaced. */
const LATE_MS = 3_600_000;

export class RestorableSearch {
  /** The versions of the files that are taken to be intact, by their paths. */
  readonly #intact = new Map<string, string>();
  readonly #progress: () => void;
  #listed: { readonly stamps: string; readonly backups: readonly CatalogBackup[] } | null = null;
  #base: string | null = null;

  /** @param progress Called whenever the location has answered. */
  constructor(progress: () => void) {
    this.#progress = progress;
  }

  /** Spares the read of a segment that this node has just written. */
  trust(path: string, version: string): void {
    this.#intact.set(path, version);
  }

  async isUnchanged(log: StoredLog, { ends }: Restorable): Promise<boolean> {
    for (const path of ends.filter(one => one !== undefined)) {
      const stamp = await log.stamp(path);
      if (stamp === null || stamp.version !== this.#intact.get(path)) return false;
    }
    return true;
  }

  /** Rejects if the location can't be read. */
  async find(log: StoredLog, expected: Expectation): Promise<Restorable | Shortfall> {
    const { own, lineage, since, wall } = expected;
    const stamps = await this.#stampsIn(log, '', '');
    const all = await this.#backups(log, stamps);
    // A directory with a checkpoint lists only that, without a date. The instances check their checkpoints.
    if (all[0]?.time === 0)
      return {
        is: 'restorable',
        chain: undefined,
        index: 0,
        time: since,
        segments: 0,
        ends: [all[0].id],
      };
    // Instances have no lineage, and their cluster's id changes while the state goes on.
    const backups = all.filter(one =>
      lineage === null
        ? one.cluster !== UNKNOWN_CLUSTER
        : own.hasMade(one) && !isFromElsewhere(one.lineage, lineage),
    );
    const base = backups[0];
    if (base === undefined || backups.every(({ time }) => time < since))
      return { is: 'absent', why: missingText(since) };
    if (base.id !== this.#base) this.#intact.clear();
    this.#base = base.id;
    const why = await this.#damageOf(base.id, stamps.get(base.id), base.time, wall, async () => {
      const reader = await log.openBackup(base.id);
      await reader.header();
      for await (const _ of reader.image()) this.#progress();
    });
    return why === null ? this.#follow(log, base, expected) : { is: 'broken', why };
  }

  async #follow(
    log: StoredLog,
    { id, position, time, log: link }: CatalogBackup,
    { own, stored, wall }: Expectation,
  ): Promise<Restorable | Shortfall> {
    const chain = link?.chain;
    let found: Restorable = {
      is: 'restorable',
      chain,
      index: position,
      time,
      segments: 0,
      ends: [id],
    };
    if (link === undefined) return found;
    const stamps = await this.#stampsIn(log, link.chain, sortKey(position + 1));
    const listed = [...stamps.keys()].flatMap(name => parseSegment(name) ?? []);
    const { segments, end, problem } = pathFrom({ index: position, mark: link.mark }, listed);
    if (problem !== null && listed.some(({ last }) => own.lacks(last)))
      return { is: 'forked', why: problem };
    if (problem !== null || (stored?.chain === chain && end.index < stored!.index))
      return { is: 'broken', why: `${chain} lacks the entries after ${end.index}` };
    for (const segment of segments) {
      const name = segmentName(segment);
      const read = () => log.read(link.chain, [segment]).next();
      const path = `${chain}/${name}`;
      const why = await this.#damageOf(path, stamps.get(name), segment.time, wall, read);
      if (why !== null) return { is: 'broken', why };
      found = withSegment(found, segment);
    }
    return found;
  }

  async #stampsIn(log: StoredLog, folder: string, after: string): Promise<Map<string, FileStamp>> {
    const stamps = new Map<string, FileStamp>();
    for await (const [name, stamp] of log.stamps(folder, after)) {
      stamps.set(name, stamp);
      this.#progress();
    }
    return stamps;
  }

  /** The newest first. Like an export it reads every header, but only after a file has changed. */
  async #backups(
    log: StoredLog,
    files: ReadonlyMap<string, FileStamp>,
  ): Promise<readonly CatalogBackup[]> {
    const stamps = [...files]
      .filter(([name]) => !name.startsWith('log-') && !name.endsWith('.tmp'))
      .map(([name, { version }]) => `${name} ${version}`)
      .join();
    if (stamps === this.#listed?.stamps) return this.#listed.backups;
    let backups: CatalogBackup[] = [];
    try {
      for await (const one of log.newestBackups()) {
        backups.push(one);
        this.#progress();
      }
    } catch {
      // This listing shows no progress, but copes with a backup that is pruned meanwhile, and its errors name the file.
      backups = (await log.backups()).reverse();
    }
    this.#listed = { stamps, backups };
    return backups;
  }

  /** Null if the file is intact. `date` is the one in its name. */
  async #damageOf(
    path: string,
    stamp: FileStamp | undefined,
    date: number,
    wall: number,
    read: () => Promise<unknown>,
  ): Promise<string | null> {
    if (stamp === undefined) throw new Error(`${path} has appeared during the check`);
    const { version, changedAt } = stamp;
    const known = this.#intact.get(path);
    if (version === known) return null;
    const isUntouched = changedAt < wall - RECENT_MS && changedAt < date + LATE_MS;
    try {
      if (known !== undefined || !isUntouched) await read();
    } catch (error) {
      if (isDamage(error) || hasCode(error, 'EISDIR')) return `${path} is damaged`;
      if (isMissing(error)) return `${path} is missing`;
      // A newer release has written the file, and can read it.
      if (!hasCode(error, 'STORAGE_VERSION')) throw error;
    }
    this.#progress();
    this.#intact.set(path, version);
    return null;
  }
}

export function missingText(date: number): string {
  return `the backup of ${new Date(date).toISOString()} is missing`;
}

/** Extends `found` by a segment, which must continue it. */
export function withSegment(found: Restorable, segment: Segment): Restorable {
  return {
    ...found,
    index: segment.last.index,
    segments: found.segments + 1,
    time: Math.max(found.time, segment.time),
    ends: [found.ends[0], `${found.chain}/${segmentName(segment)}`],
  };
}
