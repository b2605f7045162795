// Explains file system errors, which are not bugs: the report names the file, the reason and what to do.

const RIGHTS =
  'give this user execute (x) permission on every parent folder, and read and write access to the path';
const SPACE = 'free space there, or choose another disk';
const PATH = 'correct the path';
const LIMIT = 'raise the limit of open files (ulimit -n)';

const REASONS: Readonly<Record<string, readonly [why: string, next: string]>> = {
  EACCES: ['permission denied', RIGHTS],
  EPERM: ['the operation is not permitted', RIGHTS],
  EROFS: ['the file system is read-only', 'mount it for writing, or choose another place'],
  ENOSPC: ['the disk is full', SPACE],
  EDQUOT: ['the disk quota is used up', SPACE],
  EFBIG: ['the file would be too large', 'raise the limit of file sizes (ulimit -f)'],
  ENOENT: ['it, or a parent folder, does not exist', PATH],
  ENOTDIR: ['a part of the path is a file, not a folder', PATH],
  EISDIR: ['it is a folder, not a file', PATH],
  EEXIST: ['the path already exists', PATH],
  ELOOP: ['its symbolic links form a loop', PATH],
  ENAMETOOLONG: ['the name is too long', PATH],
  EMFILE: ['this process has too many open files', LIMIT],
  ENFILE: ['the system has too many open files', LIMIT],
  EIO: ['the disk reports an error', 'look for disk errors in the system log'],
};
/** System calls whose errors carry no path. */
const ON_OPEN_FILES: readonly string[] = ['read', 'write', 'fsync', 'fdatasync', 'close', 'uv_cwd'];

/** Describes a file system error and the next step; null for any other error. */
export function fileFailure(
  error: unknown,
): { readonly what: string; readonly next: string } | null {
  if (!(error instanceof Error)) return null;
  const { code = '', syscall, path } = error as NodeJS.ErrnoException;
  if (syscall === undefined) return null;
  if (path === undefined && !(ON_OPEN_FILES.includes(syscall) && code in REASONS)) return null;
  const [why, next] = REASONS[code] ?? [error.message, 'check the path and its file system'];
  const what = `${path ?? 'A file'} can't be used: ${why} (${code}, ${syscall}).`;
  return { what, next };
}
