// What Linux says of another process.

import { readFileSync } from 'node:fs';

/** Clock ticks a second in /proc; fixed by the kernel's interface. */
const TICKS_A_SECOND = 100;

/** User and system time of a process since its start. */
export function cpuSeconds(pid: number): number {
  const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
  // The second field is the name in parentheses and may hold blanks.
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return (Number(fields[11]) + Number(fields[12])) / TICKS_A_SECOND;
}

export interface Resident {
  readonly anonymous: number;
  /** Pages of files, such as the program and the database. The kernel can reclaim them. */
  readonly mapped: number;
}

export function residentMegabytes(pid: number): Resident {
  const status = readFileSync(`/proc/${pid}/status`, 'utf8');
  const field = (name: string) => Number(new RegExp(`${name}:\\s+(\\d+)`).exec(status)![1]) / 1024;
  return { anonymous: field('RssAnon'), mapped: field('RssFile') + field('RssShmem') };
}

/** The resident pages of the files below a directory. */
export function mappedMegabytes(pid: number, directory: string): number {
  const mappings = readFileSync(`/proc/${pid}/smaps`, 'utf8').split(/^(?=[\da-f]+-[\da-f]+ )/m);
  return mappings
    .filter(mapping => mapping.includes(directory))
    .reduce((sum, mapping) => sum + Number(/^Rss:\s+(\d+)/m.exec(mapping)![1]) / 1024, 0);
}
