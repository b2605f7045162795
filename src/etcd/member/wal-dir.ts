// --wal-dir: the log on a disk of its own. `member/log` is then a link to a directory there. Each replica makes
// a new one, so a member whose data directory was emptied never meets the log of the replica before it.

import {
  existsSync,
  lstatSync,
  mkdtempSync,
  readlinkSync,
  realpathSync,
  symlinkSync,
} from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { ConfigError } from './config.ts';
import { makeDirectory, syncDirectory } from './durable-files.ts';

const PREFIX = 'kontiki-log-';

/** Call it before the log is opened. Returns a warning, or null. Throws a ConfigError. */
export function placeLog(memberDirectory: string, walDir: string): string | null {
  const link = join(memberDirectory, 'log');
  const found = statOf(link);
  if (found === 'link') checkLink(link, walDir);
  else if (walDir === '') return null;
  else if (found === 'absent') makeLink(link, walDir);
  else
    return `--wal-dir has no effect here: the log of this member is in ${link}. A member that starts with an empty --data-dir uses it`;
  return null;
}

/** A link that an operator has made is no matter of --wal-dir. */
function statOf(link: string): 'link' | 'other' | 'absent' {
  try {
    return lstatSync(link).isSymbolicLink() && basename(readlinkSync(link)).startsWith(PREFIX)
      ? 'link'
      : 'other';
  } catch {
    return 'absent';
  }
}

/** A copy of the data directory has the same link, and must not write into the log of the original. */
function checkLink(link: string, walDir: string): void {
  const target = readlinkSync(link);
  if (!existsSync(link)) {
    throw new ConfigError(
      `--wal-dir: the log of this member, ${target}, is missing. Mount its disk; if that is lost, start the member with an empty --data-dir`,
    );
  }
  if (existsSync(walDir) && realpathSync(walDir) === dirname(realpathSync(link))) return;
  throw new ConfigError(`--wal-dir must be ${dirname(target)}: the log of this member is there`);
}

function makeLink(link: string, walDir: string): void {
  try {
    for (const directory of [walDir, dirname(link)]) makeDirectory(directory);
    const target = mkdtempSync(resolve(walDir, PREFIX));
    syncDirectory(walDir);
    symlinkSync(target, link, 'junction');
  } catch (error) {
    throw new ConfigError(
      `--wal-dir: can't keep the log in ${walDir}: ${(error as Error).message}`,
    );
  }
}
