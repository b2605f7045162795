// The backup directory of the server and the library. A backup is written under a temporary name, synced, read back and
// then renamed, so a crash leaves only complete backups. The volume may hang, so all I/O is asynchronous and sequential.

import { withAdvice } from '../base/advice/advice.ts';
import { type NewFile, writeAtomically } from '../base/durable-files.ts';
import { messageOf } from '../base/errors.ts';
import { hasCode } from '../base/files.ts';
import type { Host } from '../base/host.ts';
import { dirname, join } from '../base/path.ts';
import type { StoredBackup } from '../members/start/choose-backup.ts';
import {
  misdatedFirst,
  type NameFilter,
  nextMarker,
  obsoleteMarkers,
  sequenceOf,
} from './backup-order.ts';
import { expiredBackups } from './backup-policy.ts';

/** The operations that order and retention need, in a directory or a bucket. */
export interface Folder {
  list(): Promise<string[]>;
  remove(name: string): Promise<void>;
}

/** A new backup, and the older ones that it may replace. */
export interface Retention {
  readonly name: string;
  /** With Infinity nothing is removed, even from a full volume. */
  readonly keep: number;
  readonly isBackup: NameFilter;
  /** Only the backups of this cluster are removed. Those of a lost cluster may be its last copy. */
  isOwn(name: string): boolean | Promise<boolean>;
  /** Whether nothing may be removed, given the names of all backups, oldest first. Default: no. */
  isHeld?(names: readonly string[]): Promise<boolean>;
  /** Chooses among all backups those to remove after the save, in place of `keep` and isOwn(). */
  expired?(names: readonly string[]): Promise<string[]>;
  /** The new backup is stored and counts, so the save does not reject. */
  readonly onPruneError: (error: unknown) => void;
}

export interface NewBackup extends NewFile, Retention {
  verify(path: string): Promise<unknown>;
}

/** Creates the directory, and removes the temporary files that a crash has left. */
export async function prepareDirectory(
  host: Host,
  dir: string,
  isAbandoned: (name: string) => boolean | Promise<boolean>,
): Promise<void> {
  const created = await host.files.mkdir(dir, 0o700);
  for (let path = dir; created !== undefined && path !== dirname(created); path = dirname(path))
    await host.files.syncDirectory(dirname(path));
  for (const name of await host.files.readdir(dir))
    if (await isAbandoned(name)) await host.files.rm(join(dir, name));
}

/**
 * Stores a backup as the newest, and prunes.
 * @param write Stores and verifies the backup. A marker is an empty file that has to be stored first.
 */
export async function storeAsNewest(
  folder: Folder,
  backup: Retention,
  write: (marker: string | null) => Promise<void>,
): Promise<void> {
  // Chosen before the write, so that a slow save does not pass a newer backup.
  await write(nextMarker(sequenceOf(await folder.list(), backup.isBackup), backup.name));
  const choose = async (own: string[], all: string[]) =>
    backup.expired?.(all) ?? expiredBackups(own, backup.name, backup.keep);
  await prune(folder, backup, choose).catch(backup.onPruneError);
}

/** storeAsNewest() in a directory. On a full volume it makes room for the retry, and rejects. */
export function saveBackup(host: Host, dir: string, backup: NewBackup): Promise<void> {
  const folder: Folder = {
    list: () => host.files.readdir(dir),
    remove: name => host.files.rm(join(dir, name)),
  };
  const atLeastOne = async (own: string[]) =>
    expiredBackups(own, await lastGood(dir, own, backup), Math.min(backup.keep, own.length - 1));
  return storeAsNewest(folder, backup, marker =>
    writeAtomically(host, dir, backup, async path => {
      await backup.verify(path);
      if (marker !== null)
        await host.files.writeFile(join(dir, marker), '').then(() => host.files.syncDirectory(dir));
      await host.files.rename(path, join(dir, backup.name));
    }).catch(async error => {
      if (!hasCode(error, 'ENOSPC', 'EDQUOT')) throw error;
      const removed = await prune(folder, backup, atLeastOne).catch(failure => [
        `none (${messageOf(failure)})`,
      ]);
      error.message += '. The backup volume is full:';
      withAdvice(error, { action: 'freeBackupVolume' });
      error.message += `. Backups removed to make room: ${removed.join(', ') || 'none'}`;
      throw error;
    }),
  );
}

/** @param choose Picks the backups to remove from those of this cluster, which come oldest first. */
async function prune(
  folder: Folder,
  backup: Retention,
  choose: (own: string[], all: string[]) => Promise<string[]>,
): Promise<string[]> {
  if (backup.keep === Number.POSITIVE_INFINITY) return [];
  const sequence = sequenceOf(await folder.list(), backup.isBackup);
  const all = [...sequence.keys()];
  if (await backup.isHeld?.(all)) return [];
  const own: string[] = [];
  for (const name of all) if (await backup.isOwn(name)) own.push(name);
  const expired = await choose(own, all);
  for (const name of [...expired, ...obsoleteMarkers(sequence, expired)]) await folder.remove(name);
  return expired;
}

async function lastGood(
  dir: string,
  own: string[],
  { verify, signal }: NewBackup,
): Promise<string> {
  for (const name of own.toReversed()) {
    signal?.throwIfAborted();
    if (
      await verify(join(dir, name)).then(
        () => true,
        () => false,
      )
    )
      return name;
  }
  return '';
}

/** The files of the directory, for a restore. The error's cause is that of the system. */
export function readBackupDirectory(host: Host, dir: string): Promise<string[]> {
  return host.files.readdir(dir).catch(cause => {
    // The volume may not be mounted, so a missing directory does not prove that there is no backup.
    if (hasCode(cause, 'ENOENT'))
      throw withAdvice(new Error(`${dir} does not exist`, { cause }), { action: 'mountBackups' });
    throw new Error(`can't read ${dir} (${messageOf(cause)})`, { cause });
  });
}

/**
 * Describes the listed backups. If one was pruned meanwhile, it lists again, because a newer one has taken its place.
 * @param chosen Unreadable backups before this one are left out.
 */
export async function describeBackups(
  host: Host,
  list: () => Promise<string[]>,
  describe: (name: string) => Promise<StoredBackup>,
  chosen = '',
): Promise<StoredBackup[]> {
  const found = new Map<string, StoredBackup | null>();
  for (let names = await list(); ;) {
    const name = names.find(one => !found.has(one));
    if (name === undefined)
      return misdatedFirst(
        names.flatMap(one => found.get(one) ?? []),
        host.clock.wall(),
      );
    try {
      found.set(name, await describe(name));
    } catch (error) {
      names = await list();
      if (names.indexOf(name) < names.indexOf(chosen)) found.set(name, null);
      else if (names.includes(name))
        throw withAdvice(new Error(`can't read the backup ${name} (${messageOf(error)})`), {
          action: 'moveUnreadableBackup',
          file: name,
        });
    }
  }
}
