// The files that other processes may write, as Linux shows them.

import * as fs from 'node:fs';
import { isInside } from '../../../core/base/system-path.ts';
import { allProcesses, openFilesOf, textOf } from './process-list.ts';

const DELETED = ' (deleted)';

export interface Written {
  readonly pid: number;
  readonly path: string;
  /** Those of open(). */
  readonly flags: number;
}

/** One for each descriptor that is open for writing. */
export function writtenBy(
  pids: readonly number[],
  matters: (path: string) => boolean = () => true,
): Written[] {
  return pids.flatMap(pid =>
    openFilesOf(pid).flatMap(([descriptor, path]) => {
      if (!path.startsWith('/') || path.endsWith(DELETED) || !matters(path)) return [];
      const octal = /^flags:\s+(\d+)/m.exec(textOf(pid, `fdinfo/${descriptor}`))?.[1] ?? '0';
      const flags = Number.parseInt(octal, 8);
      return flags & (fs.constants.O_WRONLY | fs.constants.O_RDWR) ? [{ pid, path, flags }] : [];
    }),
  );
}

/** Another process that has a file of the folder open for writing. */
export function writerIn(root: string, isIgnored: (path: string) => boolean): Written | undefined {
  const others = allProcesses().filter(pid => pid !== process.pid);
  return writtenBy(others, path => isInside(path, root) && !isIgnored(path))[0];
}

/** The files that these processes can write through memory. */
export function sharedMappingsOf(pids: readonly number[]): string[] {
  const matches = pids.flatMap(pid => [
    ...textOf(pid, 'maps').matchAll(/^\S+ .w.s [^/\n]+(\/.*)$/gm),
  ]);
  return matches.map(([, path]) => path!).filter(path => !path.endsWith(DELETED));
}
