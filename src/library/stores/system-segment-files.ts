// The log segments in a backup directory. Each chain is a subdirectory.

import { randomBytes } from 'node:crypto';
import { opendir, readdir, readFile, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { writeAtomically } from '../../core/base/durable-files.ts';
import { hasCode } from '../../core/base/files.ts';
import { systemHost } from '../../core/base/system-host.ts';
import type { SegmentFiles } from '../node/backups/catalog.ts';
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
      await writeAtomically(systemHost, folder, { temporary, content: [bytes], signal }, path =>
        rename(path, join(folder, name)),
      );
    },
    remove: (chain, name) => rm(join(dir, chain, name), { force: true }),
    removeFolder: chain => rm(join(dir, chain), { force: true, recursive: true }),
  };
}

async function* namesAfter(folder: string, after: string): AsyncGenerator<string[], void> {
  const entries = await opendir(folder, { bufferSize: PAGE_NAMES }).catch(error =>
    hasCode(error, 'ENOENT') ? [] : Promise.reject(error),
  );
  const names: string[] = [];
  for await (const { name } of entries) if (name > after) names.push(name);
  names.sort();
  for (let at = 0; at < names.length; at += PAGE_NAMES) yield names.slice(at, at + PAGE_NAMES);
}
