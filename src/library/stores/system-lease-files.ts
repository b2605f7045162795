// The lease of the directory store: one immutable file for each revision, of which the highest counts. The files have a
// subdirectory of their own, which stays small enough to be listed in one step.
//
// A paused writer must not create a revision again after it was pruned. So a writer creates its temporary file before it
// checks the revision, and pruning removes the temporary files of past revisions first. The late link() then fails.

import { randomBytes } from 'node:crypto';
import { mkdir, readdir, readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { writeAtomically } from '../../core/base/durable-files.ts';
import { hasCode } from '../../core/base/files.ts';
import { systemHost } from '../../core/base/system-host.ts';
import { readBackupDirectory } from '../../core/replica/backup-store.ts';
import type { StoredLease } from './checkpoint-options.ts';
import { checkLease } from './common.ts';
import { hardLink } from './system-hard-links.ts';

const FOLDER = '.lease';
const RECORD = /^\d{15}$/;
const TEMPORARY = /^\d{15}\.[0-9a-f]{16}\.tmp$/;
/** Older records stay for a while, so that link() also refuses a writer whose listing came from a cache. */
const RECORDS_KEPT = 16;
const READS_MAX = 5;
/** A script that runs as another user must not leave a record that the service can't read. */
const MODE = 0o644;

export async function loadLease(dir: string, signal?: AbortSignal): Promise<StoredLease | null> {
  for (let reads = 1; ; reads++) {
    signal?.throwIfAborted();
    const revision = newestOf(await listSubdirectory(dir, FOLDER));
    if (revision === 0) return null;
    try {
      return { revision, value: await readFile(join(dir, FOLDER, nameOf(revision)), 'utf8') };
    } catch (error) {
      // Like a damaged record, this one can be replaced by the next revision.
      if (hasCode(error, 'EACCES', 'EISDIR')) return { revision, value: '' };
      if (!hasCode(error, 'ENOENT', 'ESTALE') || reads === READS_MAX) throw error;
    }
  }
}

export async function saveLease(
  dir: string,
  lease: StoredLease,
  signal?: AbortSignal,
): Promise<boolean> {
  checkLease(lease);
  signal?.throwIfAborted();
  const { revision, value } = lease;
  const folder = await subdirectory(dir, FOLDER);
  const temporary = `${nameOf(revision)}.${randomBytes(8).toString('hex')}.tmp`;
  const file = { temporary, content: [Buffer.from(value)], mode: MODE };
  const isLinked = await writeAtomically(systemHost, folder, file, async path => {
    if (newestOf(await readdir(folder)) !== revision - 1) return false;
    signal?.throwIfAborted();
    try {
      await hardLink(path, join(folder, nameOf(revision)));
      return true;
    } catch (error) {
      if (hasCode(error, 'EEXIST', 'ENOENT', 'ESTALE')) return false;
      throw error;
    }
  });
  if (!isLinked) return false;
  const names = await readdir(folder);
  // The record is stored, and the next save prunes again.
  await prune(folder, names, revision).catch(() => {});
  // If the first listing was stale, the name may have been free because it was pruned.
  return newestOf(names) < revision + RECORDS_KEPT;
}

/** Creates the subdirectory if it is missing, but never `dir`, which may be a volume that is not mounted. */
export async function subdirectory(dir: string, name: string): Promise<string> {
  try {
    await mkdir(join(dir, name));
    await systemHost.files.syncDirectory(dir);
  } catch (error) {
    if (hasCode(error, 'ENOENT')) await readBackupDirectory(systemHost, dir);
    if (!hasCode(error, 'EEXIST')) throw error;
  }
  return join(dir, name);
}

/** The names in a subdirectory; empty if it is missing. */
export async function listSubdirectory(dir: string, name: string): Promise<string[]> {
  try {
    return await readdir(join(dir, name));
  } catch (error) {
    if (!hasCode(error, 'ENOENT')) throw error;
    // This throws if `dir` is missing too, and makes an NFS client check its cached ENOENT.
    return (await readBackupDirectory(systemHost, dir)).includes(name)
      ? readdir(join(dir, name))
      : [];
  }
}

async function prune(folder: string, names: readonly string[], revision: number): Promise<void> {
  const upTo = (kind: RegExp, last: number): string[] =>
    names.filter(name => kind.test(name) && Number.parseInt(name, 10) <= last);
  for (const name of [...upTo(TEMPORARY, revision - 1), ...upTo(RECORD, revision - RECORDS_KEPT)])
    await rm(join(folder, name), { force: true, recursive: true });
}

/** 0 without a record. */
function newestOf(names: readonly string[]): number {
  return names.reduce((max, name) => (RECORD.test(name) ? Math.max(max, Number(name)) : max), 0);
}

function nameOf(revision: number): string {
  return String(revision).padStart(15, '0');
}
