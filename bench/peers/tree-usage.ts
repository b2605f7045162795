// Processor time and memory of processes together with their children. PostgreSQL has a child for each connection.

import { readdirSync, readFileSync } from 'node:fs';

const TICKS_A_SECOND = 100;

/** Includes children that have ended. */
export function treeCpuSeconds(roots: ReadonlySet<number>): number {
  const ticks = withChildren(roots).flatMap(pid => statOf(pid).slice(11, 15));
  return ticks.reduce((sum, count) => sum + count, 0) / TICKS_A_SECOND;
}

/** Resident memory without the pages of files. A page that the processes share counts once. */
export function treeMegabytes(roots: ReadonlySet<number>): number {
  const text = withChildren(roots).map(pid => read(pid, 'smaps_rollup'));
  const sizes = [...text.join('').matchAll(/^Pss_(?:Anon|Shmem):\s+(\d+)/gm)];
  return sizes.reduce((sum, [, kilobytes]) => sum + Number(kilobytes), 0) / 1024;
}

function withChildren(roots: ReadonlySet<number>): number[] {
  const pids = readdirSync('/proc').map(Number).filter(Number.isInteger);
  return pids.filter(pid => roots.has(pid) || roots.has(statOf(pid)[1]!));
}

/** The fields after the process's name. */
function statOf(pid: number): number[] {
  const stat = read(pid, 'stat');
  return stat
    .slice(stat.lastIndexOf(')') + 2)
    .split(' ')
    .map(Number);
}

/** Empty if the process has ended meanwhile. */
function read(pid: number, file: string): string {
  try {
    return readFileSync(`/proc/${pid}/${file}`, 'utf8');
  } catch {
    return '';
  }
}
