import { copyFileSync, existsSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { link, readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, expect, onTestFinished, test, vi } from 'vitest';
import {
  backupDirectory,
  createNode,
  localInstances,
  tcpTransport,
} from '../../src/library/entry/index.ts';
import { verifyBackup } from '../../src/library/node/backups/format.ts';
import { sampleCheckpoint } from '../../src/verify/testing/sample-checkpoint.ts';
import { checkStore } from '../../src/verify/testing/store-check.ts';
import { removeDirectory, temporaryDirectory } from '../support/process-ports.ts';

vi.mock('node:fs/promises', async original => {
  const fs = await original<typeof import('node:fs/promises')>();
  return { ...fs, link: vi.fn(fs.link), readdir: vi.fn(fs.readdir), readFile: vi.fn(fs.readFile) };
});
afterEach(() => void vi.resetAllMocks());

function setUp() {
  const dir = temporaryDirectory();
  onTestFinished(() => removeDirectory(dir));
  const store = backupDirectory(dir);
  const renew = async (from: number, to: number): Promise<void> => {
    for (let revision = from; revision <= to; revision++)
      expect(await store.saveLease({ revision, value: `${revision}` })).toBe(true);
  };
  return { dir, store, renew, folder: join(dir, '.lease') };
}

test('the directory store conforms', async () => {
  const { dir } = setUp();
  await checkStore(name => {
    mkdirSync(join(dir, name), { recursive: true });
    return backupDirectory(join(dir, name));
  });
}, 120_000);

test.each([
  [1, 1],
  [1, 20],
  [2, 3],
  [2, 20],
])(
  'a writer of revision %i that is paused until revision %i loses, and leaves no file',
  async (revision, last) => {
    const { store, renew, folder } = setUp();
    await renew(1, revision - 1);
    vi.mocked(link).mockImplementationOnce((...args) =>
      renew(revision, last).then(() => link(...args)),
    );
    expect(await store.saveLease({ revision, value: 'late' })).toBe(false);
    expect(await store.loadLease()).toEqual({ revision: last, value: `${last}` });
    expect(readdirSync(folder)).toHaveLength(Math.min(last, 16));
  },
);

test.each([17, 18])('a writer whose listing is stale loses at revision %i', async last => {
  const { store, renew } = setUp();
  await renew(1, last);
  vi.mocked(readdir).mockResolvedValueOnce(['000000000000001'] as never);
  expect(await store.saveLease({ revision: 2, value: 'late' })).toBe(false);
});

test('a reader whose record is pruned reads the newest', async () => {
  const { store, renew } = setUp();
  await renew(1, 1);
  vi.mocked(readFile).mockImplementationOnce((...args) =>
    renew(2, 20).then(() => readFile(...args)),
  );
  expect(await store.loadLease()).toEqual({ revision: 20, value: '20' });
});

test.each(['', '{"clu'])('the damaged record %j is returned, and can be replaced', async value => {
  const { store, renew, folder } = setUp();
  await renew(1, 2);
  writeFileSync(join(folder, '000000000000002'), value);
  expect(await store.loadLease()).toEqual({ revision: 2, value });
  await renew(3, 3);
});

test('a missing directory is an error, and is not created', async () => {
  const dir = join(setUp().dir, 'unmounted');
  const store = backupDirectory(dir);
  await expect(store.loadLease()).rejects.toThrow('Mount it');
  await expect(store.saveLease({ revision: 1, value: '' })).rejects.toThrow('Mount it');
  await expect(store.saveAside(sampleCheckpoint(1, 1))).rejects.toThrow('Mount it');
  expect(existsSync(dir)).toBe(false);
});

test('ten states are kept aside, and one is loaded only after it is copied', async () => {
  const { dir, store, renew } = setUp();
  await renew(1, 1);
  for (let index = 10; index < 22; index++) await store.saveAside(sampleCheckpoint(1, index));
  expect(await store.load()).toBeNull();
  const names = readdirSync(join(dir, 'aside')).sort();
  expect(names).toHaveLength(10);
  copyFileSync(join(dir, 'aside', names[0]!), join(dir, 'checkpoint-000000000001.kbackup'));
  expect(await verifyBackup((await store.load())!)).toMatchObject({ index: 12 });
});

test.each(['ENOTSUP', 'ENOSYS', 'EPERM'])(
  'an instance does not start if link() fails with %s',
  async code => {
    const { dir, store } = setUp();
    vi.mocked(link).mockRejectedValue(Object.assign(new Error(code), { code }));
    const options = { instances: localInstances(dir), transport: tcpTransport() };
    await expect(createNode({ ...options, checkpoint: { store } })).rejects.toMatchObject({
      code: 'INVALID_OPTION',
      message: expect.stringContaining('no hard links'),
    });
    expect(readdirSync(dir)).toEqual([]);
    await expect(store.saveLease({ revision: 1, value: '' })).rejects.toThrow('no hard links');
    expect(await store.save(sampleCheckpoint(1, 1))).toBe(true);
  },
);
