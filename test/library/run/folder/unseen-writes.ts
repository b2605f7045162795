// The seeded changes for which Linux makes no event, or none under the file's name. Each becomes visible with one system call or
// one store. They use files of their own, which no other step truncates, because a store beyond a file's end kills the process.

import { dlopen, getRawPointer } from 'node:ffi';
import * as fs from 'node:fs';
import { type FileMap, mapFile } from '../../../../src/library/run/system/linux.ts';
import type { Dice } from '../../../support/dice.ts';

const PAGE = 4096;
const BYTES = 3 * PAGE;
const O_TMPFILE = 0o20000000 | fs.constants.O_DIRECTORY;
const AT_CWD = -100;
const FOLLOW_LINK = 0x400;

const { functions: libc } = dlopen(null, {
  linkat: { arguments: ['i32', 'buffer', 'i32', 'buffer', 'i32'], return: 'i32' },
  fallocate: { arguments: ['i32', 'i32', 'i64', 'i64'], return: 'i32' },
  syscall: { arguments: ['i64', 'u64', 'u64'], return: 'i64' },
});

/** Makes this process a user of Linux's AIO. */
export function aioContext(): Disposable {
  const [setUp, destroy] = process.arch === 'x64' ? [206n, 207n] : [0n, 1n];
  const id = Buffer.allocUnsafeSlow(8).fill(0);
  if (libc.syscall(setUp, 1n, getRawPointer(id)) !== 0n) throw new Error('io_setup has failed');
  return { [Symbol.dispose]: () => void libc.syscall(destroy, id.readBigUInt64LE(), 0n) };
}

export const at = (root: string, path: string) => Buffer.from(`${root}/${path}`, 'latin1');

/** The maps and descriptors that last beyond a step, by their folder and slot. */
const maps = new Map<string, { map: FileMap; file: number | null }>();
const descriptors = new Map<string, number>();

function unmap(key: string): void {
  const { map, file = null } = maps.get(key) ?? {};
  map?.[Symbol.dispose]();
  if (file !== null) fs.closeSync(file);
  maps.delete(key);
}

function close(key: string): void {
  if (descriptors.has(key)) fs.closeSync(descriptors.get(key)!);
  descriptors.delete(key);
}

/** Ends all maps and descriptors of this process. */
export function closeAll(): void {
  for (const key of maps.keys()) unmap(key);
  for (const key of descriptors.keys()) close(key);
}

/** Creates the file with O_TMPFILE, and returns the descriptor, which has never had the file's name. */
export function createUnnamed(root: string, path: string, bytes: Buffer): number {
  const file = fs.openSync(root, O_TMPFILE | fs.constants.O_RDWR, 0o644);
  fs.writeSync(file, bytes);
  const from = Buffer.from(`/proc/self/fd/${file}`);
  const to = at(root, path);
  const terminated = (name: Buffer) => Buffer.concat([name, Buffer.of(0)]);
  libc.linkat(AT_CWD, terminated(from), AT_CWD, terminated(to), FOLLOW_LINK);
  return file;
}

/** @param mode 0 reserves the range, and 3 makes it a hole. */
export function allocate(file: number, mode: 0 | 3, from: number, length: number): void {
  libc.fallocate(file, mode, BigInt(from), BigInt(length));
}

export function unseenStep(dice: Dice, folders: readonly string[]): (root: string) => void {
  const pathOf = () => `${dice.pick(['', '', `${dice.pick(folders)}/`])}map${dice.between(0, 2)}`;
  const path = pathOf();
  const other = pathOf();
  const slot = dice.between(0, 1);
  const offset = dice.pick([0, 0, 0, PAGE, BYTES - 1]);
  const value = dice.between(0, 255);
  const keepsDescriptor = dice.chance(0.5);
  const keyIn = (root: string) => `${root} ${slot}`;
  const create = (root: string) => {
    close(keyIn(root));
    descriptors.set(keyIn(root), createUnnamed(root, path, Buffer.alloc(BYTES, value)));
  };
  const map = (root: string, key = keyIn(root)) => {
    const file = fs.openSync(at(root, path), 'r+');
    unmap(key);
    maps.set(key, { map: mapFile(file, BYTES), file: keepsDescriptor ? file : null });
    if (!keepsDescriptor) fs.closeSync(file);
  };
  const store = (root: string, key = keyIn(root)) => {
    const bytes = maps.get(key)?.map.bytes;
    // On tmpfs, a page that is read first becomes writable without a trace.
    bytes?.writeUInt8(bytes.readUInt8(offset) ^ (value | 1), offset);
  };
  const storeBriefly = (root: string) => {
    map(root, 'short');
    store(root, 'short');
    unmap('short');
  };
  const write = (root: string) => {
    const file = descriptors.get(keyIn(root));
    if (file !== undefined) fs.writeSync(file, Buffer.of(value), 0, 1, offset);
  };
  return dice.pick<(root: string) => void>([
    ...[create, create, map, map, storeBriefly, storeBriefly, write, write],
    ...[store, store, store, store, store, store],
    root => close(keyIn(root)),
    root => fs.renameSync(at(root, path), at(root, other)),
    root => keepsDescriptor && unmap(keyIn(root)),
  ]);
}
