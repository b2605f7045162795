// --wal-dir: the log on a disk of its own. `member/log` is then a link to a directory there. Each replica makes
// a new one, so a member whose data directory was emptied never meets the log of the replica before it.

import {
  existsSync,
  lstatSync,
  mkdtempSync,
  readFileSync,
  readlinkSync,
  realpathSync,
  statSync,
  symlinkSync,
} from 'node:fs';
import { basename, dirname, join, resolve, sep } from 'node:path';
import { syncDirectorySync } from '../../base/system-directory.ts';
import { ConfigError } from '../config/config.ts';
import { memberDir } from './data-dir.ts';
import { makeDirectory, writeDurably } from './durable-files.ts';

const PREFIX = 'kontiki-log-';
/** The suffix of a file next to the log that holds the path of the member directory that last opened it. */
const OWNER = '.owner';

/** Returns the effective --wal-dir. A path inside the member directory, like etcd's `member/wal`, needs no link. */
export function walDirOf({ dataDir, walDir = '' }: { dataDir: string; walDir?: string }): string {
  return (resolve(walDir) + sep).startsWith(resolve(memberDir(dataDir)) + sep) ? '' : walDir;
}

/** Call it before the log is opened. Returns a warning, or null. Throws a ConfigError. */
export function placeLog(memberDirectory: string, walDir: string): string | null {
  const link = join(memberDirectory, 'log');
  const found = statOf(link);
  if (found === 'link') checkLink(link, walDir);
  else if (walDir === '') return null;
  else if (found === 'absent') makeLink(link, walDir);
  else
    return `--wal-dir has no effect here: the log of this member is in ${link}. A member that starts with an empty --data-dir uses it`;
  claimLog(memberDirectory);
  return null;
}

/**
 * A copy of a data directory has the same link, and would destroy the log of the original. A directory that was
 * moved takes its log along. Throws a ConfigError.
 */
export function claimLog(memberDirectory: string): void {
  const link = join(memberDirectory, 'log');
  if (statOf(link) !== 'link' || !existsSync(link)) return;
  const file = realpathSync(link) + OWNER;
  const owner = existsSync(file) ? readFileSync(file, 'utf8') : '';
  if (isSame(owner, memberDirectory)) return;
  if (owner !== '' && isSame(join(owner, 'log'), link)) {
    throw new ConfigError(
      `${dirname(memberDirectory)} is a copy of ${dirname(owner)}, and both link to one log in --wal-dir. If the copy takes its place, stop and rename the original. For a second store use kontiki snapshot save and restore`,
    );
  }
  writeDurably(file, realpathSync(memberDirectory));
}

function isSame(one: string, other: string): boolean {
  if (!existsSync(one)) return false;
  const [a, b] = [statSync(one, { bigint: true }), statSync(other, { bigint: true })];
  return a.dev === b.dev && a.ino === b.ino;
}

/** Classifies the log's path. A symlink made by an operator counts as 'other', because --wal-dir does not manage it. */
function statOf(link: string): 'link' | 'other' | 'absent' {
  try {
    return lstatSync(link).isSymbolicLink() && basename(readlinkSync(link)).startsWith(PREFIX)
      ? 'link'
      : 'other';
  } catch {
    return 'absent';
  }
}

function checkLink(link: string, walDir: string): void {
  const target = readlinkSync(link);
  if (!existsSync(link)) {
    throw new ConfigError(
      `--wal-dir: the log of this member, ${target}, is missing. Mount its disk. --auto-repair does not act on this, because the disk may only be unmounted. If the disk is lost and a majority of the other members is healthy, start the member with an empty --data-dir. Otherwise keep --data-dir, which may be the last copy, and run \`kontiki recover\` on it or start with --recover-from NAME`,
    );
  }
  if (existsSync(walDir) && realpathSync(walDir) === dirname(realpathSync(link))) return;
  throw new ConfigError(`--wal-dir must be ${dirname(target)}: the log of this member is there`);
}

function makeLink(link: string, walDir: string): void {
  try {
    for (const directory of [walDir, dirname(link)]) makeDirectory(directory);
    const target = mkdtempSync(resolve(walDir, PREFIX));
    syncDirectorySync(walDir);
    symlinkSync(target, link, 'junction');
  } catch (error) {
    throw new ConfigError(
      `--wal-dir: can't keep the log in ${walDir}: ${(error as Error).message}`,
    );
  }
}
