// The real file system.

import fs from 'node:fs';
import { mkdir, open, readdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { resolve } from 'node:path';
import { promisify } from 'node:util';
import type { FileStatus, Files, ReadableFile } from './files.ts';
import { syncDirectory, syncDirectorySync } from './system-directory.ts';
import { volumeOf } from './system-volume.ts';

const BLOCK_BYTES = 512;
const IF_PRESENT = { bigint: true, throwIfNoEntry: false } as const;
const WHOLE = { recursive: true, force: true };

/** Also syncs the files that SQLite writes, which no simulated file system has. */
interface SystemFiles extends Files {
  syncDescriptor(descriptor: number): Promise<void>;
  syncDescriptorSync(descriptor: number): void;
}

export const systemFiles: SystemFiles = {
  syncDescriptor: promisify(fs.fdatasync),
  syncDescriptorSync: descriptor => fs.fsyncSync(descriptor),
  resolve,
  volumeOf,
  existsSync: path => fs.existsSync(path),
  statSync: path => statusOf(fs.statSync(path, IF_PRESENT)),
  lstatSync: path => statusOf(fs.lstatSync(path, IF_PRESENT)),
  readdirSync: dir => fs.readdirSync(dir),
  readFileSync: path => fs.readFileSync(path),
  openSync,
  writeFileSync: (path, data, options) => fs.writeFileSync(path, data, options),
  mkdirSync: (dir, mode = 0o777) => fs.mkdirSync(dir, { recursive: true, mode }),
  rmSync: path =>
    // Some releases of Node leave a link whose target is missing.
    fs.lstatSync(path, IF_PRESENT)?.isSymbolicLink() ? fs.unlinkSync(path) : fs.rmSync(path, WHOLE),
  renameSync: (from, to) => fs.renameSync(from, to),
  syncDirectorySync,
  symlinkSync: (target, link) => fs.symlinkSync(target, link, 'junction'),
  readlinkSync: link => fs.readlinkSync(link),
  realpathSync: path => fs.realpathSync(path),
  readdir: dir => readdir(dir),
  readFile: path => readFile(path),
  writeFile: (path, data, options) => writeFile(path, data, options),
  create: (path, mode) => open(path, 'wx', mode),
  mkdir: (dir, mode = 0o777) => mkdir(dir, { recursive: true, mode }),
  rm: path => rm(path, { force: true }),
  rmTree: path => rm(path, WHOLE),
  rename: (from, to) => rename(from, to),
  syncDirectory,
};

function openSync(path: string): ReadableFile {
  const descriptor = fs.openSync(path, 'r');
  return {
    get size() {
      return fs.fstatSync(descriptor).size;
    },
    read: (into, offset) => fs.readSync(descriptor, into, 0, into.length, offset),
    close: () => fs.closeSync(descriptor),
  };
}

function statusOf(stats: fs.BigIntStats | undefined): FileStatus | undefined {
  return (
    stats && {
      kind: kindOf(stats),
      size: Number(stats.size),
      usedBytes: Number(stats.blocks) * BLOCK_BYTES,
      id: `${stats.dev}:${stats.ino}`,
    }
  );
}

function kindOf(stats: fs.BigIntStats): FileStatus['kind'] {
  if (stats.isFile()) return 'file';
  if (stats.isDirectory()) return 'directory';
  return stats.isSymbolicLink() ? 'link' : 'other';
}
