// Rule `outside-files`: finds the files that the application has written to the volumes of its container, outside the folder. An image may
// have further paths for its data than those that its user has pointed to --dir.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { hasCode } from '../../../core/base/files.ts';
import { privateFiles } from '../../../core/tls/private-secret.ts';
import { type Path, pathOfText, textOfPath } from '../../run-format/folder-entries.ts';
import { listAt, statAt } from '../copy/disk.ts';
import type { Steps } from '../copy/steps.ts';
import { isOnNetwork, isWithin, type Mount } from '../decisions/link-targets.ts';
import type { Layout } from './layout.ts';
import type { LocalFolder } from './local-folder.ts';
import { systemMounts } from './mounts.ts';
import { unlessForbidden } from './outside-links.ts';
import { repeatCheck } from './repeat-check.ts';

const NAMED_MAX = 3;
const MARKER = 'outside-since';
/** The mounts of the container itself, of the kernel, and for temporary files. */
const NO_VOLUME = /^\/((var\/)?tmp|((var\/)?run|dev|proc|sys)(\/.*)?)?$/;

export interface FileSearch {
  readonly layout: Layout;
  /** The launcher's folder, the node's data, the backups and the private secret. */
  readonly own: readonly string[];
  readonly mounts: readonly Mount[];
  /** In milliseconds since 1970. */
  readonly since: number;
}

/**
 * Reports such files for as long as the launcher runs, also on a standby. A file that an earlier epoch has left is the very data
 * that the present application lacks. Only process 1 searches, because elsewhere other programs write to the same volumes.
 * @param nodePaths The folders of the node's data and of its backups.
 */
export function watchOutsideFiles(folder: LocalFolder, nodePaths: readonly string[]): void {
  if (process.pid !== 1) return;
  const marker = join(folder.folder, MARKER);
  const own = [folder.folder, ...nodePaths, ...privateFiles()];
  const since = performance.timeOrigin;
  function* check(): Steps<string | null> {
    const search = { layout: folder.layout, own, mounts: systemMounts(), since };
    const found = yield* findAndRemember(search, marker);
    return found.length === 0 ? null : `Written outside the folder: ${found.join(', ')}.`;
  }
  const { lastingProblems } = folder;
  void repeatCheck(lastingProblems, 'FILE_OUTSIDE_FOLDER', check, new AbortController().signal);
}

/**
 * As findOutsideFiles(), but it also finds what an earlier launcher has found. While there are such files, `marker` is an empty
 * file whose time of modification is the start of the launcher that found the first.
 */
export function* findAndRemember(search: FileSearch, marker: string): Steps<string[]> {
  const marked = fs.statSync(marker, { throwIfNoEntry: false })?.mtimeMs;
  const since = Math.min(search.since, marked ?? Number.POSITIVE_INFINITY);
  const found = yield* findOutsideFiles({ ...search, since });
  if (found.length === 0) fs.rmSync(marker, { force: true });
  else if (marked === undefined) {
    const draft = `${marker}.new`;
    fs.writeFileSync(draft, '');
    fs.utimesSync(draft, new Date(since), new Date(since));
    fs.renameSync(draft, marker);
  }
  return found;
}

/** Searches for files that were written outside the folder, and returns the first few. */
export function* findOutsideFiles({ layout, own, mounts, since }: FileSearch): Steps<string[]> {
  const skipped = [layout.path, ...own];
  const mountPaths = new Set(mounts.map(({ path }) => path));
  // A call on a network file system could block the event loop for good.
  const passes = (path: string): boolean =>
    skipped.some(one => isWithin(path, one)) || layout.mayBeLost(path) || isOnNetwork(path, mounts);
  const pending: Path[] = mounts
    .filter(mount => !passes(mount.path) && isVolume(mount))
    .map(({ path }) => pathOfText(path).slice(1));
  const found = new Set<string>();
  while (pending.length > 0 && found.size < NAMED_MAX) {
    yield;
    const path = pending.pop()!;
    const stat = unlessForbidden(() => statAt('/', path));
    if (stat?.isFile() && Number(stat.mtimeMs) >= since) found.add(`/${textOfPath(path)}`);
    if (!stat?.isDirectory()) continue;
    for (const child of unlessForbidden(() => listAt('/', path)) ?? []) {
      const absolute = `/${textOfPath(child)}`;
      if (!mountPaths.has(absolute) && !passes(absolute)) pending.push(child);
    }
  }
  return [...found];
}

/** The platform changes single files such as /etc/hosts, and read-only folders such as that of a Secret. */
function isVolume({ path, type }: Mount): boolean {
  if (type === 'tmpfs' || NO_VOLUME.test(path)) return false;
  try {
    fs.accessSync(`${path}/`, fs.constants.W_OK);
    return true;
  } catch (error) {
    return !hasCode(error, 'EROFS', 'ENOTDIR', 'ENOENT');
  }
}
