import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { writeAndSync } from '../disk.ts';
import { NodeDisk } from './disk.ts';

/** A file with two writes, and a copy of its directory from between them. */
async function written() {
  const folder = fs.mkdtempDisposableSync(join(tmpdir(), 'kontiki-guard-'));
  const root = join(folder.path, 'data');
  const copy = join(folder.path, 'copy');
  const file = await new NodeDisk(root).open('segment', 'new');
  onTestFinished(() => file.close().then(folder.remove));
  await file.allocate(16_384);
  const write = (n: number) => writeAndSync(file, 4096 * n, new Uint8Array(4096).fill(n + 1));
  await write(0);
  fs.cpSync(root, copy, { recursive: true });
  await write(1);
  return { root, copy, path: join(root, 'segment'), write };
}

const displacements: Record<string, (files: Awaited<ReturnType<typeof written>>) => void> = {
  deleted: ({ path }) => fs.rmSync(path),
  'moved with its directory': ({ root }) => fs.renameSync(root, `${root}.old`),
  'replaced by a copy': ({ copy, path }) => fs.renameSync(join(copy, 'segment'), path),
  'overwritten with an old copy': ({ copy, path }) => {
    fs.writeFileSync(path, fs.readFileSync(join(copy, 'segment')));
    fs.utimesSync(path, 1000, 1000);
  },
};

test.skipIf(process.platform === 'win32').each(Object.keys(displacements))(
  'no write is confirmed once the file is %s',
  async how => {
    const files = await written();
    displacements[how]!(files);
    await expect(files.write(2)).rejects.toThrow(`${files.path} was deleted, moved or replaced`);
  },
);

test('a write in flight is not confirmed either', async () => {
  const { path, write } = await written();
  const inFlight = write(2);
  fs.rmSync(path);
  await expect(inFlight).rejects.toMatchObject({ code: 'IO' });
});

test('a new time, mode or link of the file is no fault', async () => {
  const { path, write } = await written();
  fs.utimesSync(path, 1000, 1000);
  fs.chmodSync(path, 0o640);
  fs.linkSync(path, `${path}.link`);
  await expect(write(2)).resolves.toBeUndefined();
});

test.skipIf(process.platform === 'win32')(
  'a removed link to the directory is no fault',
  async () => {
    using folder = fs.mkdtempDisposableSync(join(tmpdir(), 'kontiki-guard-'));
    const link = join(folder.path, 'link');
    fs.symlinkSync(folder.path, link);
    const file = await new NodeDisk(link).open('segment', 'new');
    await writeAndSync(file, 0, new Uint8Array(4096));
    fs.unlinkSync(link);
    await expect(writeAndSync(file, 4096, new Uint8Array(4096))).resolves.toBeUndefined();
    await file.close();
  },
);
