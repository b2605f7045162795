// The files that other processes may write, as Linux shows them.

import * as fs from 'node:fs';
import { hasCode } from '../../../core/base/files.ts';
import { isInside } from '../../../core/base/system-path.ts';
import { inodeOf } from '../system/inode.ts';
import { allProcesses, openFilesOf, textOf } from './process-list.ts';

const DELETED = ' (deleted)';
const WRITING = fs.constants.O_WRONLY | fs.constants.O_RDWR;
/** A descriptor that can read could also be mapped. */
const APPENDING = fs.constants.O_WRONLY | fs.constants.O_APPEND;
const MODES = WRITING | fs.constants.O_APPEND;

export interface Written {
  readonly pid: number;
  readonly path: string;
}

/** The files that these processes have open for writing, once for each descriptor. */
export function writtenBy(
  pids: readonly number[],
  matters: (path: string) => boolean = () => true,
): Written[] {
  return pids.flatMap(pid =>
    openFilesOf(pid).flatMap(([descriptor, path]) => {
      if (!path.startsWith('/') || path.endsWith(DELETED) || !matters(path)) return [];
      return flagsOf(pid, descriptor) & WRITING ? [{ pid, path }] : [];
    }),
  );
}

/** Another process that has a file of the folder open for writing. */
export function writerIn(root: string, isIgnored: (path: string) => boolean): Written | undefined {
  const others = allProcesses().filter(pid => pid !== process.pid);
  return writtenBy(others, path => isInside(path, root) && !isIgnored(path))[0];
}

/** Whether the same descriptors can still only append. */
export type AppendCheck = () => boolean;

/**
 * Returns a check that these processes can still only append to a file. Null unless these processes have the file open for
 * writing, can only append to it, and have not mapped it. Also null if one of them can't be inspected. The file is
 * identified by its inode, because a process may know it under another path.
 */
export function appendCheckOf(pids: readonly number[], inode: bigint): AppendCheck | null {
  try {
    const writers = pids.flatMap(pid => writersOf(pid, inode));
    const onlyAppend = (): boolean =>
      writers.every(({ pid, descriptor }) => (flagsOf(pid, descriptor) & MODES) === APPENDING);
    const isMapped = (pid: number): boolean =>
      fs.readFileSync(`/proc/${pid}/maps`, 'latin1').includes(` ${BigInt.asUintN(64, inode)} `);
    return writers.length > 0 && onlyAppend() && !pids.some(isMapped) ? onlyAppend : null;
  } catch {
    return null;
  }
}

/** The inodes that these processes have open for writing with O_DIRECT. Null if one of them can't be inspected. */
export function directFilesOf(pids: readonly number[]): Set<bigint> | null {
  const inodes = new Set<bigint>();
  for (const pid of pids) {
    try {
      for (const descriptor of fs.readdirSync(`/proc/${pid}/fd`)) {
        const inode = inodeAt(pid, descriptor);
        const flags = flagsOf(pid, descriptor);
        if (inode !== null && flags & WRITING && flags & fs.constants.O_DIRECT) inodes.add(inode);
      }
    } catch (error) {
      if (!hasCode(error, 'ENOENT', 'ESRCH')) return null;
    }
  }
  return inodes;
}

/** Throws if the process may not be inspected. */
function writersOf(pid: number, inode: bigint): { pid: number; descriptor: string }[] {
  const descriptors = fs
    .readdirSync(`/proc/${pid}/fd`)
    .filter(one => inodeAt(pid, one) === inode && flagsOf(pid, one) & WRITING);
  return descriptors.map(descriptor => ({ pid, descriptor }));
}

/** Null if the descriptor has gone. */
function inodeAt(pid: number, descriptor: string): bigint | null {
  const stat = fs.statSync(`/proc/${pid}/fd/${descriptor}`, {
    bigint: true,
    throwIfNoEntry: false,
  });
  return stat === undefined ? null : inodeOf(stat);
}

/** Those of open(), or 0 if the descriptor has gone. */
function flagsOf(pid: number, descriptor: string): number {
  const octal = /^flags:\s+(\d+)/m.exec(textOf(pid, `fdinfo/${descriptor}`))?.[1] ?? '0';
  return Number.parseInt(octal, 8);
}
