// --wal-dir: the log on a disk of its own. `member/log` is then a link to a directory there. Each replica makes
// a new one, so a member whose data directory was emptied never meets the log of the replica before it.

import { withAdvice } from '../../../core/base/advice/advice.ts';
import { hexOf, textOf } from '../../../core/base/bytes.ts';
import { makeDirectory, renameDurably, writeDurably } from '../../../core/base/durable-files.ts';
import { createHash } from '../../../core/base/hashes.ts';
import type { Host } from '../../../core/base/host.ts';
import { basename, dirname, join, sep } from '../../../core/base/path.ts';
import { ConfigError } from '../config/config.ts';
import { memberDir } from './data-dir.ts';

const PREFIX = 'kontiki-log-';
/** The suffix of a file next to the log that holds the path of the member directory that last opened it. */
const OWNER = '.owner';

/** Returns the effective --wal-dir. A path inside the member directory, like etcd's `member/wal`, needs no link. */
export function walDirOf(
  host: Host,
  { dataDir, walDir = '' }: { dataDir: string; walDir?: string },
): string {
  return (host.files.resolve(walDir) + sep).startsWith(host.files.resolve(memberDir(dataDir)) + sep)
    ? ''
    : walDir;
}

/**
 * Links the member's log to --wal-dir, or checks that link. Call it before the log is opened. Returns a warning, or null.
 * Throws a ConfigError.
 */
export function placeLog(host: Host, memberDirectory: string, walDir: string): string | null {
  const link = join(memberDirectory, 'log');
  const found = statOf(host, link);
  if (found === 'link') checkLink(host, link, walDir);
  else if (walDir === '') return null;
  else if (found === 'absent') makeLink(host, link, walDir);
  else
    return `--wal-dir has no effect here: the log of this member is in ${link}. A member that starts with an empty --data-dir uses it`;
  claimLog(host, memberDirectory);
  return null;
}

/** The copy of the member's log in a new --wal-dir; null if there is none, or the member uses it already. */
export function copiedLog(host: Host, memberDirectory: string, walDir: string): string | null {
  const link = join(memberDirectory, 'log');
  if (walDir === '' || statOf(host, link) !== 'link') return null;
  const name = basename(host.files.readlinkSync(link));
  const copies = [nameAfterMove(name), name].map(one => join(host.files.resolve(walDir), one));
  return copies.find(copy => host.files.existsSync(copy) && !isSame(host, copy, link)) ?? null;
}

/**
 * The copy is renamed, so that the outdated original is never taken for a copy of it. The name is derived, so that a start
 * after a crash finds it.
 */
function nameAfterMove(name: string): string {
  return PREFIX + hexOf(createHash('sha1').update(name).digest().subarray(0, 6));
}

/** Links the member to the copy of its log. The member's directory must be locked. Throws a ConfigError. */
export function useCopiedLog(host: Host, memberDirectory: string, copy: string): void {
  const link = join(memberDirectory, 'log');
  const original = host.files.readlinkSync(link);
  if (host.files.existsSync(link) && !hasSameSegments(host, link, copy))
    throw new ConfigError(
      `--wal-dir: ${copy} differs from the log of this member, ${original}. Copy the log again while the member is stopped, or set --wal-dir to ${dirname(original)}`,
    );
  const target = join(dirname(copy), nameAfterMove(basename(original)));
  if (copy !== target && host.files.existsSync(copy + OWNER))
    renameDurably(host, copy + OWNER, target + OWNER);
  if (copy !== target) renameDurably(host, copy, target);
  const next = `${link}.new`;
  if (host.files.lstatSync(next) !== undefined) host.files.rmSync(next);
  host.files.symlinkSync(target, next);
  renameDurably(host, next, link);
}

/** An older copy would lack votes and acknowledged entries. */
function hasSameSegments(host: Host, one: string, other: string): boolean {
  const segmentsIn = (dir: string) =>
    host.files
      .readdirSync(dir)
      .filter(name => host.files.statSync(join(dir, name))?.kind === 'file');
  const isEqual = (name: string) => {
    const [a, b] = [one, other].map(dir => host.files.readFileSync(join(dir, name)));
    return a!.length === b!.length && a!.every((byte, i) => byte === b![i]);
  };
  const names = segmentsIn(one).sort();
  return names.join() === segmentsIn(other).sort().join() && names.every(isEqual);
}

/**
 * Records that the log in --wal-dir belongs to this data directory. A copy of a data directory has the same link, and would
 * destroy the log of the original. A directory that was moved takes its log along. Throws a ConfigError.
 */
export function claimLog(host: Host, memberDirectory: string): void {
  const link = join(memberDirectory, 'log');
  if (statOf(host, link) !== 'link' || !host.files.existsSync(link)) return;
  const file = host.files.realpathSync(link) + OWNER;
  const owner = host.files.existsSync(file) ? textOf(host.files.readFileSync(file)) : '';
  if (isSame(host, owner, memberDirectory)) return;
  if (owner !== '' && isSame(host, join(owner, 'log'), link)) {
    throw new ConfigError(
      `${dirname(memberDirectory)} is a copy of ${dirname(owner)}, and both link to one log in --wal-dir. If the copy takes its place, stop and rename the original. For a second store use kontiki snapshot save and restore`,
    );
  }
  writeDurably(host, file, host.files.realpathSync(memberDirectory));
}

function isSame(host: Host, one: string, other: string): boolean {
  return (
    host.files.existsSync(one) && host.files.statSync(one)?.id === host.files.statSync(other)?.id
  );
}

/** Classifies the log's path. A symlink made by an operator counts as 'other', because --wal-dir does not manage it. */
function statOf(host: Host, link: string): 'link' | 'other' | 'absent' {
  try {
    const status = host.files.lstatSync(link);
    if (status === undefined) return 'absent';
    return status.kind === 'link' && basename(host.files.readlinkSync(link)).startsWith(PREFIX)
      ? 'link'
      : 'other';
  } catch {
    return 'absent';
  }
}

function checkLink(host: Host, link: string, walDir: string): void {
  const target = host.files.readlinkSync(link);
  if (!host.files.existsSync(link)) {
    throw withAdvice(
      new ConfigError(`--wal-dir: the log of this member, ${target}, is missing`),
      { action: 'mountLogDisk' },
      { when: 'logDiskLost', action: 'startEmpty' },
      { when: 'logDiskAndMajorityLost', action: 'salvageWithoutLog' },
    );
  }
  if (
    host.files.existsSync(walDir) &&
    host.files.realpathSync(walDir) === dirname(host.files.realpathSync(link))
  )
    return;
  throw new ConfigError(
    `--wal-dir must be ${dirname(target)}: the log of this member is there. To move it, stop the member and copy ${basename(target)} into the new directory`,
  );
}

function makeLink(host: Host, link: string, walDir: string): void {
  try {
    for (const directory of [walDir, dirname(link)]) makeDirectory(host, directory);
    const target = join(host.files.resolve(walDir), PREFIX + hexOf(host.randomBytes(6)));
    host.files.mkdirSync(target, 0o700);
    host.files.syncDirectorySync(walDir);
    host.files.symlinkSync(target, link);
  } catch (error) {
    throw new ConfigError(
      `--wal-dir: can't keep the log in ${walDir}: ${(error as Error).message}`,
    );
  }
}
