// The log's Disk in a directory of the simulated file system. It follows storage/system/disk.ts.

import { hasCode } from '../../../../core/base/files.ts';
import {
  type Disk,
  type DiskFile,
  type DiskLock,
  type Path,
  spareBytesOf,
} from '../../../../core/engine/storage/disk.ts';
import { LOG_DIR } from '../../../../core/engine/storage/log/segment.ts';
import { diskFull, StorageError } from '../../../../core/engine/storage/log-store.ts';
import type { Process } from '../../time/process.ts';
import type { MountedFiles } from './mounted-files.ts';
import type { OpenFile } from './open-file.ts';

export class VolumeDisk implements Disk {
  readonly renamesDirectories = true;
  readonly #files: MountedFiles;
  readonly #process: Process;
  readonly #root: string;

  constructor(files: MountedFiles, process: Process, root: string) {
    this.#files = files;
    this.#process = process;
    this.#root = root;
  }

  open(path: Path, create: 'new' | 'never' | 'ifMissing'): Promise<DiskFile> {
    return this.#later(path, full => {
      if (create !== 'never') this.#files.mkdirSync(this.#root);
      return diskFile(this.#files.openFile(full, create));
    });
  }

  list(dir: Path): Promise<string[]> {
    return this.#later(dir, full =>
      this.#files.existsSync(full) ? this.#files.readdirSync(full) : [],
    );
  }

  makeDir(dir: Path): Promise<void> {
    return this.#later(dir, full => void this.#files.mkdirSync(full));
  }

  remove(path: Path): Promise<void> {
    return this.#later(path, full => this.#files.unlinkSync(full));
  }

  removeTree(dir: Path): Promise<void> {
    return this.#later(dir, full => this.#files.rmSync(full));
  }

  rename(from: Path, to: Path): Promise<void> {
    return this.#later(from, full => this.#files.renameSync(full, this.describe(to)));
  }

  async syncDir(dir: Path): Promise<void> {
    for (let full = this.describe(dir); ; full = this.#files.resolve(`${full}/..`)) {
      await guard(full, this.#files.syncDirectory(full));
      if (dir !== '' || full === '/') return;
    }
  }

  lock(path: Path): Promise<DiskLock> {
    const files = this.#files;
    return this.#later(path, full => {
      files.mkdirSync(`${full}/..`);
      const log = this.describe(LOG_DIR);
      const isLinked = files.existsSync(log) && files.lstatSync(log)?.kind === 'link';
      const paths = isLinked ? [full, `${log}/${path}`] : [full];
      const nodes = paths.map(one => files.openFile(one, 'ifMissing').node);
      if (nodes.some(({ lockedBy }) => lockedBy?.isDead === false))
        throw new StorageError('LOCKED', `${this.describe('')} is held by another process`);
      for (const node of nodes) node.lockedBy = this.#process;
      return {
        release: () =>
          this.#later(path, () => {
            for (const node of nodes.splice(0)) node.lockedBy = null;
          }),
      };
    });
  }

  spareBytes(): Promise<number> {
    return this.#later('', full => spareBytesOf(this.#files.volumeOf(full)));
  }

  describe(path: Path): string {
    return this.#files.resolve(`${this.#root}/${path}`);
  }

  #later<T>(path: Path, operation: (full: string) => T): Promise<T> {
    const full = this.describe(path);
    return guard(
      full,
      this.#files.later(full, () => operation(full)),
    );
  }
}

function diskFile(file: OpenFile): DiskFile {
  const later = <T>(operation: () => T): Promise<T> => guard(file.path, file.later(operation));
  return {
    size: () => later(() => file.size),
    read: (offset, length) => later(() => file.read(offset, length)),
    write: (offset, bytes) => later(() => file.write(offset, bytes)),
    sync: () => guard(file.path, file.sync()),
    writeAndSync(offset, bytes, done) {
      const fail = (error: unknown): void => done(storageError(file.path, error));
      try {
        file.write(offset, bytes);
        file.sync().then(() => done(null), fail);
      } catch (error) {
        void file.later(() => fail(error));
      }
    },
    allocate: size => later(() => file.resize(Math.max(size, file.size))),
    truncate: size => later(() => file.resize(size)),
    close: () => later(() => file.close()),
  };
}

function guard<T>(path: string, operation: Promise<T>): Promise<T> {
  return operation.catch(error => {
    throw storageError(path, error);
  });
}

function storageError(path: string, cause: unknown): StorageError {
  if (cause instanceof StorageError) return cause;
  if (hasCode(cause, 'ENOSPC')) return diskFull(path, { cause });
  return new StorageError('IO', `${path}: ${(cause as Error).message}`, { cause });
}
