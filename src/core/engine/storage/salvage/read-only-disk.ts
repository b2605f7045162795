// A Disk that ignores all changes, so that the checks of a normal start can run without touching a file.

import type { Disk, DiskFile } from '../disk.ts';

const ignore = async (): Promise<void> => {};

export function readOnlyDisk(disk: Disk): Disk {
  return {
    open: async path => readOnlyFile(await disk.open(path, 'never')),
    list: dir => disk.list(dir),
    lock: path => disk.lock(path),
    spareBytes: () => disk.spareBytes(),
    describe: path => disk.describe(path),
    makeDir: ignore,
    remove: ignore,
    removeTree: ignore,
    rename: ignore,
    syncDir: ignore,
  };
}

function readOnlyFile(file: DiskFile): DiskFile {
  return {
    size: () => file.size(),
    read: (offset, length) => file.read(offset, length),
    close: () => file.close(),
    writeAndSync: (_offset, _bytes, done) => done(null),
    write: ignore,
    sync: ignore,
    allocate: ignore,
    truncate: ignore,
  };
}
