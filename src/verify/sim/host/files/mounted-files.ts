// The interface Files on simulated volumes. Permissions are not simulated.

import type {
  FileStatus,
  Files,
  ReadableFile,
  Volume,
  WritableFile,
  WriteOptions,
} from '../../../../core/base/files.ts';
import { utf8Of } from '../../../../core/base/utf8.ts';
import type { Access } from './access.ts';
import { type ErrorCode, fileError, takeSyncFault } from './errors.ts';
import { type Location, lookUp, namesIn } from './lookup.ts';
import { BLOCK_BYTES, DirectoryNode, FileNode, type Node, usedBytesOf } from './nodes.ts';
import { OpenFile } from './open-file.ts';

/** The server's reserve has many megabytes that are never read, so only its size is kept. */
const SIZE_ONLY = 'reserve.tmp';

export class MountedFiles implements Files {
  readonly #access: Access;
  readonly #ids = new Map<Node, string>();

  constructor(access: Access) {
    this.#access = access;
  }

  resolve(path: string): string {
    return `/${namesIn(path).join('/')}`;
  }

  volumeOf(path: string): Volume {
    const { totalBytes, freeBytes } = this.#lookUp(path).volume;
    return { totalBytes, freeBytes };
  }

  existsSync(path: string): boolean {
    return this.#lookUp(path).node !== undefined;
  }

  statSync(path: string): FileStatus | undefined {
    return this.#statusOf(this.#lookUp(path));
  }

  lstatSync(path: string): FileStatus | undefined {
    return this.#statusOf(this.#lookUp(path, false));
  }

  readdirSync(dir: string): string[] {
    const { node } = this.#existing(dir, 'scandir');
    if (node.kind !== 'directory') throw fileError('ENOTDIR', 'scandir', dir);
    return [...node.entries.keys()].sort();
  }

  readFileSync(path: string): Uint8Array {
    const file = this.openFile(path, 'never');
    return file.read(0, file.size);
  }

  openSync(path: string): ReadableFile {
    const file = this.openFile(path, 'never');
    return {
      get size() {
        return file.size;
      },
      read(into, offset) {
        const bytes = file.read(offset, into.length);
        into.set(bytes);
        return bytes.length;
      },
      close: () => file.close(),
    };
  }

  writeFileSync(path: string, data: Uint8Array | string, options?: WriteOptions): void {
    const file = this.#overwrite(path, data);
    if (options?.flush) file.syncNow();
  }

  mkdirSync(dir: string): string | undefined {
    const { node, parent, volume } = this.#lookUp(dir);
    if (node?.kind === 'directory') return undefined;
    const above = this.resolve(`${dir}/..`);
    const first = parent !== null || this.existsSync(above) ? undefined : this.mkdirSync(above);
    if (!this.#access.isDirect && volume.freeBytes < BLOCK_BYTES)
      throw fileError('ENOSPC', 'mkdir', dir);
    this.#add(dir, new DirectoryNode(), 'mkdir');
    return first ?? this.resolve(dir);
  }

  rmSync(path: string): void {
    const { node } = this.#lookUp(path, false);
    if (node === undefined) return;
    if (node.kind === 'directory')
      for (const name of this.readdirSync(path)) this.rmSync(`${path}/${name}`);
    this.#remove(path);
  }

  renameSync(from: string, to: string): void {
    this.#access.beginChange();
    const source = this.#existing(from, 'rename', false);
    const target = this.#lookUp(to, false);
    if (source.node === target.node) return;
    const problem = renameProblem(source, target);
    if (problem !== null) throw fileError(problem, 'rename', from);
    this.#announceRemoval(target);
    this.#change([source, undefined], [target, source.node]);
  }

  syncDirectorySync(dir: string): void {
    this.#beginDirectorySync(dir)();
  }

  symlinkSync(target: string, link: string): void {
    this.#add(link, { kind: 'link', target }, 'symlink');
  }

  readlinkSync(link: string): string {
    const { node } = this.#existing(link, 'readlink', false);
    if (node.kind !== 'link') throw fileError('EINVAL', 'readlink', link);
    return node.target;
  }

  realpathSync(path: string): string {
    return this.#existing(path, 'lstat').realPath || '/';
  }

  readdir(dir: string): Promise<string[]> {
    return this.later(dir, () => this.readdirSync(dir));
  }

  readFile(path: string): Promise<Uint8Array> {
    return this.later(path, () => this.readFileSync(path));
  }

  async writeFile(path: string, data: Uint8Array | string, options?: WriteOptions): Promise<void> {
    const file = await this.later(path, () => this.#overwrite(path, data));
    if (options?.flush) await file.sync();
  }

  async create(path: string): Promise<WritableFile> {
    const file = await this.later(path, () => this.openFile(path, 'new'));
    const append = (bytes: Uint8Array): void =>
      path.endsWith(SIZE_ONLY)
        ? file.resize(file.size + bytes.length)
        : file.write(file.size, bytes);
    return {
      appendFile: bytes => file.later(() => append(bytes)),
      datasync: () => file.sync(),
      sync: () => file.sync(),
      close: () => file.later(() => file.close()),
    };
  }

  mkdir(dir: string): Promise<string | undefined> {
    return this.later(dir, () => this.mkdirSync(dir));
  }

  rm(path: string): Promise<void> {
    return this.later(path, () => this.lstatSync(path) && this.unlinkSync(path));
  }

  rmTree(path: string): Promise<void> {
    return this.later(path, () => this.rmSync(path));
  }

  rename(from: string, to: string): Promise<void> {
    return this.later(from, () => this.renameSync(from, to));
  }

  async syncDirectory(dir: string): Promise<void> {
    await this.later(dir, await this.later(dir, () => this.#beginDirectorySync(dir)), true);
  }

  openFile(path: string, create: 'new' | 'never' | 'ifMissing'): OpenFile {
    if (create === 'new' || (create === 'ifMissing' && !this.existsSync(path)))
      this.#add(path, new FileNode(), 'open');
    const { node, volume } = this.#existing(path, 'open');
    if (node.kind !== 'file') throw fileError('EISDIR', create === 'never' ? 'read' : 'open', path);
    return new OpenFile(this.#access, volume, node, path);
  }

  unlinkSync(path: string): void {
    if (this.#existing(path, 'unlink', false).node.kind === 'directory')
      throw fileError('EISDIR', 'unlink', path);
    this.#remove(path);
  }

  /** Runs an operation after the delay of the volume that holds `path`. */
  later<T>(path: string, operation: () => T, isSync = false): Promise<T> {
    return this.#access.later(this.#lookUp(path).volume, isSync, operation);
  }

  #lookUp(path: string, followsLast = true): Location {
    return lookUp(this.#access.mounts, path, followsLast);
  }

  #existing(path: string, syscall: string, followsLast = true): Location & { readonly node: Node } {
    const at = this.#lookUp(path, followsLast);
    if (at.node === undefined) throw fileError(at.missing, syscall, path);
    return { ...at, node: at.node };
  }

  #statusOf({ node }: Location): FileStatus | undefined {
    if (node === undefined) return undefined;
    const id = this.#ids.get(node) ?? `${this.#ids.size}`;
    this.#ids.set(node, id);
    const usedBytes = usedBytesOf(node);
    return {
      kind: node.kind,
      size: node.kind === 'file' ? node.bytes.size : usedBytes,
      usedBytes,
      id,
    };
  }

  #overwrite(path: string, data: Uint8Array | string): OpenFile {
    this.#announceRemoval(this.#lookUp(path));
    const file = this.openFile(path, 'ifMissing');
    if (file.size > 0) file.resize(0);
    file.write(0, typeof data === 'string' ? utf8Of(data) : data);
    return file;
  }

  #add(path: string, node: Node, syscall: string): void {
    this.#access.beginChange();
    const at = this.#lookUp(path, false);
    if (at.node !== undefined) throw fileError('EEXIST', syscall, path);
    if (at.parent === null) throw fileError(at.missing, syscall, path);
    this.#change([at, node]);
  }

  #remove(path: string): void {
    this.#access.beginChange();
    const at = this.#lookUp(path, false);
    if (at.parent === null) throw fileError('EBUSY', 'rmdir', path);
    this.#announceRemoval(at);
    this.#change([at, undefined]);
  }

  #announceRemoval({ volume, node, pathOnVolume }: Location): void {
    if (node?.kind === 'file' && !this.#access.isDirect) volume.onRemove(pathOnVolume);
  }

  #change(...edits: [Location, Node | undefined][]): void {
    const { tree } = edits[0]![0].volume;
    const change = edits.map(([{ parent, name, node }, after]) => ({
      parent: parent!,
      name,
      before: node,
      after,
    }));
    tree.apply(change);
    if (this.#access.isDirect) tree.settle([change]);
  }

  /** Returns the function that completes the sync. Changes in between are not covered. */
  #beginDirectorySync(dir: string): () => void {
    const { node, volume } = this.#existing(dir, 'open');
    const covered = volume.tree.pendingIn(node);
    return () => {
      if (!this.#access.beginChange()) return;
      if (takeSyncFault(this.#access, volume)) throw fileError('EIO', 'fsync', dir);
      volume.tree.settle(covered);
    };
  }
}

function renameProblem(source: Location, target: Location): ErrorCode | null {
  const replaced = target.node;
  if (target.parent === null && replaced === undefined) return target.missing;
  if (source.parent === null || target.parent === null) return 'EBUSY';
  if (source.volume !== target.volume) return 'EXDEV';
  if (target.realPath.startsWith(`${source.realPath}/`)) return 'EINVAL';
  if (replaced === undefined) return null;
  if (source.node?.kind !== 'directory') return replaced.kind === 'directory' ? 'EISDIR' : null;
  if (replaced.kind !== 'directory') return 'ENOTDIR';
  return replaced.entries.size > 0 ? 'ENOTEMPTY' : null;
}
