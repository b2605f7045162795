// Reaches a file whose path is too long for a system call. An application can fill the limit within its own folder, or pass it
// with relative paths, and the paths of a copy or an export begin with more bytes. Linux resolves a path from an open
// folder on, through /proc.

import { closeSync, constants, openSync } from 'node:fs';

export const PATH_BYTES_MAX = 4095;
/** Opens a folder without the right to list it. Node has no constant for it. */
const O_PATH = 0o10_000_000;
/** A call has at most two paths, and a caller may keep one through some others. */
const OPEN_MAX = 16;
const SLASH = 0x2f;

const opened: number[] = [];

/**
 * On Linux, replaces the beginning of a path that is too long with an open descriptor of that folder. Throws as a system
 * call would if the beginning of the path is missing.
 */
export function shortened(path: Buffer): Buffer {
  if (path.length <= PATH_BYTES_MAX || process.platform !== 'linux') return path;
  const end = path.lastIndexOf(SLASH, PATH_BYTES_MAX);
  // The system refuses a name of such a length by itself.
  if (end < PATH_BYTES_MAX / 2) return path;
  const folder = openSync(path.subarray(0, end), O_PATH | constants.O_DIRECTORY);
  if (opened.push(folder) === 1) queueMicrotask(closeAll);
  if (opened.length > OPEN_MAX) closeSync(opened.shift()!);
  return shortened(Buffer.concat([Buffer.from(`/proc/self/fd/${folder}`), path.subarray(end)]));
}

function closeAll(): void {
  for (const folder of opened.splice(0)) closeSync(folder);
}
