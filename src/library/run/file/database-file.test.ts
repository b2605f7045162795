import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { sqlite } from '../../sqlite/native.ts';
import { checkReplacement, LocalFile } from './database-file.ts';
import { accessOf, giveAccess } from './file-access.ts';

const zeros = (pageCount: number) => ({
  batch: 1,
  generation: 0,
  pageSize: 512,
  pageCount,
  chunk: () => new Uint8Array(512 * pageCount),
  blocks: () => new Uint8Array(512 * pageCount),
  isFolder: false,
  access: undefined,
  checkIsCurrent() {},
  stagedBlocks: () => expect.unreachable(),
  nextStagedBlock: () => expect.unreachable(),
  mayOmitZeros: () => false,
  rowsAfter: () => [],
  entriesAfter: () => [],
});
const temporaryFolder = () => fs.mkdtempDisposableSync(join(tmpdir(), 'kontiki #?'));

test.each([
  ['PRAGMA foreign_keys=OFF;\nBEGIN TRANSACTION;', 'is a dump'],
  [gzipSync('x'), 'is an archive'],
  [`${'\0'.repeat(257)}ustar`, 'is an archive'],
  ['other bytes', 'is encrypted'],
  ['', 'is empty'],
])('a replacement that is no database is named for what it is (%#)', (bytes, text) => {
  using folder = temporaryFolder();
  const path = join(folder.path, 'new.db');
  fs.writeFileSync(path, bytes);
  expect(() => checkReplacement(path)).toThrow(text);
});

test('a replacement needs a table, which may be only in its WAL', () => {
  using folder = temporaryFolder();
  const path = join(folder.path, 'new.db');
  const empty = new (sqlite().DatabaseSync)(path);
  empty.exec('PRAGMA user_version = 1');
  empty.close();
  expect(() => checkReplacement(path)).toThrow('has no tables');
  const db = new (sqlite().DatabaseSync)(path);
  db.exec('PRAGMA journal_mode = WAL; CREATE TABLE notes (body)');
  checkReplacement(path);
  db.close();
  checkReplacement(path);
  expect(fs.readdirSync(folder.path)).toEqual(['new.db']);
});

test.skipIf(process.platform === 'win32').each([0o600, 0o640, 0o666])(
  'a copy has the recorded mode %i in a folder that everybody may write',
  mode => {
    using folder = temporaryFolder();
    fs.chmodSync(folder.path, 0o777);
    const path = join(folder.path, 'data.db');
    fs.writeFileSync(path, '');
    const access = { ...accessOf(path)!, mode };
    giveAccess(path, path, access);
    expect(accessOf(path)).toEqual(access);
  },
);

test('rule set-aside: the next launcher learns the last batch of the file', async () => {
  using folder = temporaryFolder();
  const path = join(folder.path, 'data.db');
  const first = new LocalFile(path, () => {});
  await first.write(zeros(0), 7);
  fs.writeFileSync(path, 'pages');
  for (const batch of [100, 12]) first.reached(batch);
  first.close();
  const next = new LocalFile(path, () => {});
  expect(next.find()).toEqual({ kind: 'own', cluster: 7, leftAt: null, reached: 12 });
  next.close();
});

test('a written file is its own until the user changes it, and a folder then takes its place', async () => {
  using folder = temporaryFolder();
  const file = new LocalFile(join(folder.path, 'data.db'), () => {});
  await file.write(zeros(1), 7);
  expect(await file.leave({ cluster: 7, batch: 5 })).toBe(true);
  expect(file.find()).toMatchObject({ kind: 'own', leftAt: { cluster: 7, batch: 5 } });
  fs.appendFileSync(file.path, 'more');
  expect(file.find().kind).toBe('foreign');
  expect(() => file.block(7)).toThrow('something else has written');
  expect([fs.statSync(file.move('found')).size, file.foundFiles().length]).toEqual([516, 1]);
  file.block(7);
  expect(fs.statSync(file.path).isDirectory()).toBe(true);
  expect(() => new LocalFile(file.path, () => {})).toThrow('another launcher uses');
  file.close();
});

test('rule ready-copy: a start renames the copy, and a disk without room is reported before it', async () => {
  using folder = temporaryFolder();
  const file = new LocalFile(join(folder.path, 'data.db'), () => {});
  const copy = join(file.folder, 'ready.db');
  await file.follow(() => zeros(2));
  const huge = { ...zeros(2), pageCount: 2 ** 44 };
  await file.follow(() => huge);
  expect([file.lacksRoom, fs.existsSync(copy)]).toEqual([expect.stringContaining('lacks'), false]);
  await expect(file.write(huge, 7)).rejects.toThrow('the disk lacks');
  await file.follow(() => zeros(2));
  const { ino } = fs.statSync(copy);
  await file.write({ ...zeros(2), blocks: () => expect.unreachable() }, 7);
  expect([file.lacksRoom, fs.statSync(file.path)]).toMatchObject([null, { ino, size: 1024 }]);
  file.close();
});

test('a launcher whose folder was replaced decides nothing more about the file', () => {
  using folder = temporaryFolder();
  const file = new LocalFile(join(folder.path, 'data.db'), () => {});
  fs.renameSync(file.folder, `${file.folder}.old`);
  fs.cpSync(`${file.folder}.old`, file.folder, { recursive: true });
  expect(() => file.find()).toThrow('was deleted, moved or replaced while in use');
  expect(() => file.block(7)).toThrow('was deleted, moved or replaced while in use');
  file.close();
});

test.each([
  ['nothing else', () => {}, true],
  ['a WAL', (path: string) => fs.writeFileSync(`${path}-wal`, ''), false],
  ['a second name', (path: string) => fs.linkSync(path, `${path}.mine`), false],
])("an earlier epoch's file with %s is overwritten in place: %s", async (_, prepare, isReused) => {
  using folder = temporaryFolder();
  const file = new LocalFile(join(folder.path, 'data.db'), () => {});
  const copy = join(file.folder, 'ready.db');
  await file.follow(() => zeros(2));
  fs.writeFileSync(copy, Buffer.alloc(2000, 9));
  prepare(copy);
  const earlier = fs.openSync(copy, 'r');
  await file.follow(() => zeros(2));
  expect([fs.readFileSync(copy), fs.existsSync(`${copy}-wal`)]).toEqual([
    Buffer.alloc(1024),
    false,
  ]);
  expect(fs.readFileSync(earlier)[0]).toBe(isReused ? 0 : 9);
  fs.closeSync(earlier);
  file.close();
});
