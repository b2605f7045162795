// What Linux shows about other processes. On other systems, and for the processes of other users, these lists are empty.

import * as fs from 'node:fs';
import { hasCode } from '../../../core/base/files.ts';

export const HAS_PROCESS_LIST = process.platform === 'linux' && fs.existsSync('/proc/self/stat');

/** PF_FORKNOEXEC among a process's flags. */
const FORKED_WITHOUT_EXEC = 0x40;

/** Whether the process exists and is no zombie. */
export function isRunning(pid: number): boolean {
  return folderOf(pid) !== null;
}

/** Whether the process has started with this entry in its environment. */
export function hasVariable(pid: number, entry: string): boolean {
  return textOf(pid, 'environ').includes(entry);
}

export function hasMapped(pid: number, path: string): boolean {
  return textOf(pid, 'maps').includes(` ${path}\n`);
}

export function isForkWithoutExec(pid: number): boolean {
  return (statOf(pid).flags & FORKED_WITHOUT_EXEC) !== 0;
}

/** Whether the process holds a lock on this byte through this descriptor. Reading /proc/locks would stall all locking. */
export function locksByte(pid: number, descriptor: string, byte: number): boolean {
  const ranges = textOf(pid, `fdinfo/${descriptor}`).matchAll(/^lock:.* (\d+) (\d+)$/gm);
  return ranges.some(([, from, to]) => Number(from) <= byte && byte <= Number(to));
}

export function descriptorsOf(pid: number, path: string): string[] {
  return openFilesOf(pid).flatMap(([descriptor, target]) => (target === path ? descriptor : []));
}

/** The targets of these processes' descriptors: paths, and names such as `socket:[123]`. */
export function openedBy(pids: readonly number[]): string[] {
  return [...new Set(pids.flatMap(openFilesOf).map(([, target]) => target))];
}

export function openFilesOf(pid: number): [descriptor: string, target: string][] {
  const folder = folderOf(pid);
  if (folder === null) return [];
  return orElse([], () => fs.readdirSync(`${folder}/fd`)).map(descriptor => [
    descriptor,
    orElse('', () => fs.readlinkSync(`${folder}/fd/${descriptor}`)),
  ]);
}

export function textOf(pid: number, name: string): string {
  const folder = folderOf(pid);
  return folder === null ? '' : orElse('', () => fs.readFileSync(`${folder}/${name}`, 'utf8'));
}

/** Another process that has the file open. */
export function userOf(path: string): number | undefined {
  return allProcesses().find(pid => pid !== process.pid && openedBy([pid]).includes(path));
}

/** The user ids of a process whose files the launcher may not inspect. Empty for any other process. */
export function hiddenUsersOf(pid: number): number[] {
  try {
    fs.readlinkSync(`${folderOf(pid) ?? '/proc/self'}/exe`);
    return [];
  } catch (error) {
    if (!hasCode(error, 'EACCES', 'EPERM')) return [];
    return (/^Uid:\s+(.*)/m.exec(textOf(pid, 'status'))?.[1]?.split(/\s+/) ?? []).map(Number);
  }
}

export function allProcesses(): number[] {
  if (!HAS_PROCESS_LIST) return [];
  return fs.readdirSync('/proc').map(Number).filter(Number.isInteger);
}

/**
 * The folder in /proc that describes a process, or null for a zombie. A process looks like a zombie without files once its
 * main thread has ended, but another thread can still write. Then that thread's folder describes it.
 */
function folderOf(pid: number): string | null {
  if (statOf(pid).state !== 'Z') return `/proc/${pid}`;
  const thread = orElse([], () => fs.readdirSync(`/proc/${pid}/task`)).find(id => id !== `${pid}`);
  return thread === undefined ? null : `/proc/${pid}/task/${thread}`;
}

interface Stat {
  readonly state: string | undefined;
  readonly parent: number;
  readonly group: number;
  readonly flags: number;
}

export function statOf(pid: number): Stat {
  const stat = orElse('', () => fs.readFileSync(`/proc/${pid}/stat`, 'latin1'));
  const [state, parent, group, , , , flags] = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return { state, parent: Number(parent), group: Number(group), flags: Number(flags) };
}

/** A process may end at any time. */
function orElse<T>(fallback: T, read: () => T): T {
  try {
    return read();
  } catch {
    return fallback;
  }
}
