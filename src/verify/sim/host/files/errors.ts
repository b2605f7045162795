// The errors of the simulated file system, in the form of Node's.

import type { FileError } from '../../../../core/base/files.ts';
import type { Access } from './access.ts';
import type { SimVolume } from './volume.ts';

const TEXTS = {
  EBADF: 'bad file descriptor',
  EBUSY: 'resource busy or locked',
  EEXIST: 'file already exists',
  EINVAL: 'invalid argument',
  EIO: 'i/o error',
  EISDIR: 'illegal operation on a directory',
  ELOOP: 'too many symbolic links encountered',
  ENOENT: 'no such file or directory',
  ENOSPC: 'no space left on device',
  ENOTDIR: 'not a directory',
  ENOTEMPTY: 'directory not empty',
  EXDEV: 'cross-device link not permitted',
};

/** The errors of these calls name no path. */
const ON_DESCRIPTORS = ['fstat', 'fsync', 'read', 'write'];

export type ErrorCode = keyof typeof TEXTS;

export function fileError(code: ErrorCode, syscall: string, path: string): FileError {
  const text = `${code}: ${TEXTS[code]}, ${syscall}`;
  if (ON_DESCRIPTORS.includes(syscall)) return Object.assign(new Error(text), { code, syscall });
  return Object.assign(new Error(`${text} '${path}'`), { code, syscall, path });
}

/** Whether this sync fails. The fault is then used up. */
export function takeSyncFault(access: Access, volume: SimVolume): boolean {
  if (access.isDirect || !volume.failNextSync) return false;
  volume.failNextSync = false;
  return true;
}
