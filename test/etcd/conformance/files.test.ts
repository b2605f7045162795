// One suite for the real file system and the simulated one.

import { beforeEach, describe, expect, test } from 'vitest';
import { textOf } from '../../../src/core/base/bytes.ts';
import type { Files } from '../../../src/core/base/files.ts';
import { utf8Of } from '../../../src/core/base/utf8.ts';
import { HOSTS } from './hosts.ts';

describe.each(HOSTS)('the %s file system', (_, create) => {
  let files: Files;
  let root: string;
  const at = (path: string) => `${root}/${path}`;
  const read = (path: string) => textOf(files.readFileSync(at(path)));

  beforeEach(() => {
    [{ files }, root] = create();
    files.mkdirSync(at('dir/empty'));
    files.writeFileSync(at('dir/file'), 'content');
    files.symlinkSync(at('dir'), at('link'));
  });

  test('a write replaces the content, and shares no memory with its caller', async () => {
    const bytes = utf8Of('é');
    await files.writeFile(at('dir/file'), bytes, { flush: true });
    bytes.fill(0);
    (await files.readFile(at('dir/file'))).fill(0);
    expect(read('dir/file')).toBe('é');
    expect(files.statSync(at('dir/file'))).toMatchObject({ kind: 'file', size: 2 });
  });

  test('an open file can be appended to and read after a rename and a removal', async () => {
    const writer = await files.create(at('new'), 0o600);
    const reader = files.openSync(at('new'));
    await writer.appendFile(utf8Of('ab'));
    await files.rename(at('new'), at('dir/file'));
    await writer.datasync();
    expect(read('dir/file')).toBe('ab');
    await files.rm(at('dir/file'));
    await writer.appendFile(utf8Of('cd'));
    await writer.close();
    await writer.close();
    await expect(writer.sync()).rejects.toMatchObject({ code: 'EBADF' });
    const into = new Uint8Array(4);
    expect([reader.size, reader.read(into, 1), reader.read(into, 9)]).toEqual([4, 3, 0]);
    expect(textOf(into)).toBe('bcd\0');
    reader.close();
  });

  test('mkdir returns the first directory that it creates', async () => {
    expect(await files.mkdir(at('dir/a/b'))).toBe(at('dir/a'));
    expect(files.mkdirSync(at('dir/a/b'))).toBeUndefined();
    expect(files.mkdirSync(at('link'))).toBeUndefined();
    expect((await files.readdir(at('dir'))).sort()).toEqual(['a', 'empty', 'file']);
  });

  test('a directory moves with its content, also over an empty one', () => {
    files.mkdirSync(at('other/target'));
    files.renameSync(at('dir'), at('other/target'));
    expect(read('other/target/file')).toBe('content');
    expect(files.existsSync(at('dir'))).toBe(false);
  });

  test('links are followed, except by lstat, rename and removal', () => {
    files.symlinkSync('../link', at('dir/relative'));
    expect(files.realpathSync(at('dir/relative/file'))).toBe(at('dir/file'));
    expect(files.statSync(at('link'))!.id).toBe(files.statSync(at('dir'))!.id);
    expect(files.lstatSync(at('link'))!.id).not.toBe(files.statSync(at('dir'))!.id);
    files.renameSync(at('link'), at('moved'));
    expect(files.readlinkSync(at('moved'))).toBe(at('dir'));
    files.rmSync(at('moved'));
    expect(read('dir/file')).toBe('content');
  });

  test('a link outlives its target, and the removal of nothing succeeds', async () => {
    await files.rmTree(at('dir'));
    expect(files.statSync(at('link'))).toBeUndefined();
    expect(files.existsSync(at('link'))).toBe(false);
    expect(files.lstatSync(at('link'))?.kind).toBe('link');
    files.rmSync(at('link'));
    files.rmSync(at('link'));
    await files.rm(at('dir/file'));
    expect(files.readdirSync(root)).toEqual([]);
  });

  test('a missing path has a volume and an absolute form', () => {
    expect(files.volumeOf(at('no/file')).totalBytes).toBe(files.volumeOf(root).totalBytes);
    expect(files.resolve(at('no/.././a//b/'))).toBe(at('a/b'));
  });

  test.each<[string, string, () => unknown]>([
    ['open', 'ENOENT', () => files.readFile(at('none'))],
    ['open', 'ENOENT', () => files.writeFileSync(at('no/file'), '')],
    ['open', 'ENOENT', () => files.syncDirectory(at('none'))],
    ['open', 'ENOTDIR', () => files.openSync(at('dir/file/below'))],
    ['open', 'EEXIST', () => files.create(at('dir/file'), 0o600)],
    ['open', 'EISDIR', () => files.writeFile(at('dir'), '')],
    ['read', 'EISDIR', () => files.readFileSync(at('dir'))],
    ['scandir', 'ENOENT', () => files.readdirSync(at('none'))],
    ['scandir', 'ENOTDIR', () => files.readdir(at('dir/file'))],
    ['mkdir', 'EEXIST', () => files.mkdirSync(at('dir/file'))],
    ['mkdir', 'ENOTDIR', () => files.mkdir(at('dir/file/a/b'))],
    ['rename', 'ENOENT', () => files.rename(at('none'), at('new'))],
    ['rename', 'ENOENT', () => files.rename(at('dir'), at('no/new'))],
    ['rename', 'EISDIR', () => files.rename(at('dir/file'), at('dir/empty'))],
    ['rename', 'ENOTDIR', () => files.rename(at('dir/empty'), at('dir/file'))],
    ['rename', 'ENOTEMPTY', () => files.rename(files.mkdirSync(at('new'))!, at('dir'))],
    ['rename', 'EINVAL', () => files.rename(at('dir'), at('dir/empty/inside'))],
    ['symlink', 'EEXIST', () => files.symlinkSync(root, at('link'))],
    ['readlink', 'EINVAL', () => files.readlinkSync(at('dir'))],
    ['lstat', 'ENOENT', () => files.realpathSync(at('none'))],
  ])('%s fails with %s (%#)', async (syscall, code, call) => {
    await expect(async () => call()).rejects.toMatchObject({ code, syscall });
  });
});
