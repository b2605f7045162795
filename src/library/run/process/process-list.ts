// What Linux shows about other processes. On other systems, and for the processes of other users, these lists are empty.

import * as fs from 'node:fs';

export const HAS_PROCESS_LIST = process.platform === 'linux' && fs.existsSync('/proc/self/stat');

/** The running processes of a group. It leaves out zombies, which stay for good if this program is process 1. */
export function processesOf(group: number): number[] {
  return allProcesses().filter(pid => statOf(pid).group === group && folderOf(pid) !== null);
}

/** The processes that have started with this entry in their environment. */
export function processesWith(entry: string): number[] {
  return allProcesses().filter(pid => {
    const folder = folderOf(pid);
    if (folder === null) return false;
    return orElse('', () => fs.readFileSync(`${folder}/environ`, 'latin1')).includes(entry);
  });
}

/** Paths, and names such as `socket:[123]`. */
export function openedBy(pids: readonly number[]): string[] {
  const folders = pids.flatMap(pid => folderOf(pid) ?? []);
  const targets = folders.flatMap(folder =>
    orElse([], () => fs.readdirSync(`${folder}/fd`)).map(descriptor =>
      orElse('', () => fs.readlinkSync(`${folder}/fd/${descriptor}`)),
    ),
  );
  return [...new Set(targets)];
}

/** Another process that has the file open. */
export function userOf(path: string): number | undefined {
  return allProcesses().find(pid => pid !== process.pid && openedBy([pid]).includes(path));
}

export function listeningPortsOf(pids: readonly number[]): number[] {
  const opened = openedBy(pids);
  return tcpSockets()
    .filter(({ isListening, name }) => isListening && opened.includes(name))
    .map(({ port }) => port);
}

interface TcpSocket {
  /** As in openedBy(). */
  readonly name: string;
  readonly isListening: boolean;
  readonly port: number;
  readonly peerPort: number;
  readonly unsentBytes: number;
  readonly unreadBytes: number;
}

/** Those of all processes in this network namespace. */
export function tcpSockets(): TcpSocket[] {
  const lines = ['tcp', 'tcp6'].flatMap(name =>
    orElse('', () => fs.readFileSync(`/proc/net/${name}`, 'latin1'))
      .split('\n')
      .slice(1, -1),
  );
  const hexAt = (pair: string, i: number) => Number.parseInt(pair.split(':')[i]!, 16);
  return lines.map(line => {
    const [, own = '', peer = '', state, queues = '', , , , , inode] = line.trim().split(/\s+/);
    return {
      name: `socket:[${inode}]`,
      isListening: state === '0A',
      port: hexAt(own, 1),
      peerPort: hexAt(peer, 1),
      unsentBytes: hexAt(queues, 0),
      unreadBytes: hexAt(queues, 1),
    };
  });
}

function allProcesses(): number[] {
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

function statOf(pid: number): { state: string | undefined; group: number } {
  const stat = orElse('', () => fs.readFileSync(`/proc/${pid}/stat`, 'latin1'));
  const [state, , group] = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return { state, group: Number(group) };
}

/** A process may end at any time. */
function orElse<T>(fallback: T, read: () => T): T {
  try {
    return read();
  } catch {
    return fallback;
  }
}
