// The log segments in a backup directory, and the stamps of its files. Each chain is a subdirectory.

import { randomBytes } from 'node:crypto';
import { opendir, readdir, readFile, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { writeAtomically } from '../../core/base/durable-files.ts';
import { hasCode } from '../../core/base/files.ts';
import { fileStamp } from '../../core/base/system-file-stamp.ts';
import { systemHost } from '../../core/base/system-host.ts';
import { readBackupDirectory } from '../../core/replica/backup-store.ts';
import type { FileStamps, SegmentFiles } from '../node/backups/catalog.ts';
import { subdirectory } from './system-lease-files.ts';

const PAGE_NAMES = 1000;

export function segmentFilesIn(dir: string, signal: AbortSignal): SegmentFiles {
  let reading: Promise<unknown> = Promise.resolve();
  return {
    folders: () => readdir(dir),
    list: (chain, after) => namesAfter(join(dir, chain), after),
    read(chain, name) {
      // One at a time: each read that hangs takes a thread of the pool that also writes the log.
      const read = reading.then(() => readFile(join(dir, chain, name), { signal }));
      reading = read.catch(() => {});
      return read;
    },
    async write(chain, name, bytes) {
      const folder = await subdirectory(dir, chain);
      const temporary = `.${randomBytes(8).toString('hex')}.tmp`;
      const file = { temporary, content: [bytes], signal };
      return writeAtomically(systemHost, folder, file, async path => {
        const stamp = await fileStamp(path);
        await rename(path, join(folder, name));
        return stamp?.version;
      });
    },
    remove: (chain, name) => rm(join(dir, chain, name), { force: true }),
    removeFolder: chain => rm(join(dir, chain), { force: true, recursive: true }),
  };
}

export function stampsIn(dir: string): FileStamps {
  return {
    async *list(folder, after) {
      const pages =
        folder === ''
          ? [await readBackupDirectory(systemHost, dir)]
          : namesAfter(join(dir, folder), after);
      for await (const names of pages) {
        for (const name of names) {
          const stamp = await fileStamp(join(dir, folder, name));
          if (stamp !== null) yield [name, stamp];
        }
      }
    },
    of: path => fileStamp(join(dir, path)),
  };
}

async function* namesAfter(folder: string, after: string): AsyncGenerator<string[], void> {
  const entries = await opendir(folder, { bufferSize: PAGE_NAMES }).catch(error =>
    hasCode(error, 'ENOENT', 'ENOTDIR') ? [] : Promise.reject(error),
  );
  const names: string[] = [];
  for await (const { name } of entries) if (name > after) names.push(name);
  names.sort();
  for (let at = 0; at < names.length; at += PAGE_NAMES) yield names.slice(at, at + PAGE_NAMES);
}
