// The differences between operating systems and processors that matter to stored data. Tests replace
// `process.platform` and `process.arch`, so each function reads them when it is called.

const ARCHS_32_BIT = ['arm', 'ia32', 'mips', 'mipsel', 'ppc', 's390'];

/**
 * Whether a write to a file opened with O_DSYNC survives a power cut. On macOS it may stay in the drive's
 * cache, which libuv's fsync empties (F_FULLFSYNC). On Windows, Node has no such flag.
 */
export function hasDurableWrites(): boolean {
  return process.platform === 'linux';
}

/**
 * Whether this system can sync a directory. Windows refuses to sync a directory. NTFS keeps changes of names in its own
 * journal.
 */
export function canSyncDirectories(): boolean {
  return process.platform !== 'win32';
}

/** The size of a pointer. LMDB's page numbers and sizes have it too, so it moves the fields of LMDB's files. */
export function wordBytes(): 4 | 8 {
  return ARCHS_32_BIT.includes(process.arch) ? 4 : 8;
}
