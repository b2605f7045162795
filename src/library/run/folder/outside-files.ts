// Rule `outside-files`: finds the files that the application has written to the volumes of its container, outside the folder. An image may
// have further paths for its data than those that its user has pointed to --dir.

import * as fs from 'node:fs';
import { hasCode } from '../../../core/base/files.ts';
import { type Path, pathOfText, textOfPath } from '../../run-format/folder-entries.ts';
import { listAt, statAt } from '../copy/disk.ts';
import type { Steps } from '../copy/steps.ts';
import { isOnNetwork, isWithin, type Mount } from '../decisions/link-targets.ts';
import type { Layout } from './layout.ts';
import { unlessForbidden } from './outside-links.ts';

const NAMED_MAX = 3;
/** The mounts of the container itself, of the kernel, and for temporary files. */
const NO_VOLUME = /^\/((var\/)?tmp|((var\/)?run|dev|proc|sys)(\/.*)?)?$/;

export interface FileSearch {
  readonly layout: Layout;
  /** The launcher's folder, the node's data and the backups. */
  readonly own: readonly string[];
  readonly mounts: readonly Mount[];
  /** In milliseconds since 1970. */
  readonly since: number;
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
