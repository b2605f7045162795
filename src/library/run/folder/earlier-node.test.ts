import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, relative } from 'node:path';
import { expect, test } from 'vitest';
import { PathInUse, PathRecord, type Recorded } from '../file/path-record.ts';
import { emptyStartRefusal, findEarlierFolder, otherFolders, type Paths } from './earlier-node.ts';

const FILE: Recorded = { cluster: 7 };
const FOLDER: Recorded = { cluster: 7, isFolder: true };
/** A launcher with --dir writes it before its node has joined. */
const REFUSED: Recorded = { cluster: 0, isFolder: true };

/** A launcher's folder for each path with a record, and a file for each other path. */
type Volume = Readonly<Record<string, Recorded | 'file'>>;

function volumeWith(volume: Volume): Disposable & { readonly root: string } {
  const folder = fs.mkdtempDisposableSync(join(tmpdir(), 'kontiki-earlier-'));
  const root = fs.realpathSync(folder.path);
  for (const [name, recorded] of Object.entries(volume)) {
    const path = join(root, name);
    fs.mkdirSync(dirname(path), { recursive: true });
    if (recorded === 'file') fs.writeFileSync(path, 'bytes');
    else {
      const record = new PathRecord(path, `${path}.kontiki`);
      record.write(recorded);
      record.close();
      fs.mkdirSync(`${path}.kontiki/node`);
    }
  }
  return { root, [Symbol.dispose]: folder.remove };
}

/** @param name `app` stands for `--dir app --file app/data.db`, and any other for --file-only. */
function pathsOf(root: string, name: string, dataDir = `${name}.kontiki/node`): Paths {
  const hasDir = name === 'app';
  const databases = hasDir ? [join(root, 'app/data.db')] : [];
  return { path: join(root, name), hasDir, databases, dataDir: join(root, dataDir) };
}

/** Returns the directory in which the node opens before the rename, `own`, or the refusal. */
function outcomeOf(volume: Volume, name: string, dataDir?: string): string {
  using disk = volumeWith(volume);
  const listing = (): string[] => fs.readdirSync(disk.root, { recursive: true, encoding: 'utf8' });
  const before = listing();
  try {
    using earlier = findEarlierFolder(pathsOf(disk.root, name, dataDir));
    return earlier === null ? 'own' : relative(disk.root, earlier.dataDir);
  } catch (error) {
    return (error as Error).message;
  } finally {
    expect(listing()).toEqual(before);
  }
}

test.each<[Volume, string, string?]>([
  [{}, '^own$'],
  [{ 'data.db': FILE }, '^data.db.kontiki/node$'],
  [{ 'app/data.db': FILE }, '^app/data.db.kontiki/node$'],
  [{ 'data.db': FILE, 'other.db': FILE }, '^data.db.kontiki/node$'],
  [{ 'data.db': FILE }, '^own$', 'elsewhere'],
  [{ 'app/data.db': FILE }, '^elsewhere$', 'elsewhere'],
  [{ 'data.db': FILE, app: FOLDER }, '^own$'],
  [{ other: REFUSED }, '^own$'],
  [{ 'renamed.db': FILE }, 'would start empty.*--file-only'],
  [{ 'app/db/other.db': FILE }, 'must not be replicated'],
  [{ 'data.db': FILE, 'app/data.db': FILE }, 'must not be replicated'],
  [{ app: FOLDER, 'app/data.db': FILE }, 'must not be replicated'],
])('rule data-kind: --dir beside %j: %s', (volume, outcome, dataDir) => {
  expect(outcomeOf(volume, 'app', dataDir)).toMatch(new RegExp(outcome));
});

test.each<[string, Volume, string, string?]>([
  ['data.db', {}, '^own$'],
  ['data.db', { app: FILE }, '^app.kontiki/node$'],
  ['data.db', { app: FILE, 'app.kontiki/ready.db': 'file', 'app/a': 'file' }, '^app.kontiki/node$'],
  ['data.db', { app: FILE, other: FOLDER }, '^app.kontiki/node$'],
  ['data.db', { app: REFUSED }, '^app.kontiki/node$'],
  ['app/data.db', { app: REFUSED }, '^app.kontiki/node$'],
  ['app/data.db', { app: REFUSED }, '^own$', 'elsewhere'],
  ['app/db/data.db', { app: FILE }, '^app.kontiki/node$'],
  ['app/data.db', { app: FILE }, '^elsewhere$', 'elsewhere'],
  ['app/data.db', { app: FILE }, '^own$', 'app.kontiki/node'],
  ['data.db', { app: FILE }, '^own$', 'elsewhere'],
  ['data.db', { app: FILE, 'data.db': FILE }, '^own$'],
  // These belong to other launchers: a standby, and one of a new cluster.
  ['data.db', { 'other.db': FILE, 'other.db.kontiki/ready.db': 'file' }, '^own$'],
  ['data.db', { 'other.db': { cluster: 0 } }, '^own$'],
  ['data.db', { app: FILE, other: FILE }, 'would start empty'],
  ['data.db', { app: FOLDER }, 'start it with --dir'],
  ['app/data.db', { app: FOLDER }, 'start it with --dir', 'elsewhere'],
])('rule data-kind: --file-only with %s beside %j: %s', (name, volume, outcome, dataDir) => {
  expect(outcomeOf(volume, name, dataDir)).toMatch(new RegExp(outcome));
});

test("rule data-kind: --file-only leaves the folder of another application's file alone", () => {
  using disk = volumeWith({ 'other.db': FILE });
  fs.writeFileSync(join(disk.root, 'other.db'), 'bytes');
  expect(findEarlierFolder(pathsOf(disk.root, 'data.db'))).toBe(null);
});

test('rule data-kind: --file-only starts no empty node beside a folder whose node is elsewhere', () => {
  using disk = volumeWith({ app: FOLDER });
  fs.rmdirSync(join(disk.root, 'app.kontiki/node'));
  expect(() => findEarlierFolder(pathsOf(disk.root, 'data.db'))).toThrow('start it with --dir');
});

test('rule data-kind: the earlier folder is locked until it is renamed, and a placeholder goes', () => {
  using disk = volumeWith({ 'data.db': FILE });
  fs.mkdirSync(join(disk.root, 'data.db'));
  const paths = pathsOf(disk.root, 'app');
  using earlier = findEarlierFolder(paths)!;
  expect(() => findEarlierFolder(paths)).toThrow(PathInUse);
  expect(() => findEarlierFolder(paths)).toThrow('another application, create the empty folder');
  earlier.rename();
  expect([fs.readdirSync(disk.root), findEarlierFolder(paths)]).toEqual([['app.kontiki'], null]);
});

test.each<[string, Volume, string[]]>([
  ['app', { 'data.db': FILE, 'app/data.db': FILE }, ['data.db.kontiki', 'app/data.db.kontiki']],
  ['app', { app: FILE, other: FOLDER, 'data.db': { cluster: 0 } }, []],
  ['data.db', { app: FOLDER, 'other.db': FILE, other: REFUSED }, ['app.kontiki']],
  ['app/data.db', { app: FOLDER }, ['app.kontiki']],
])(
  'rule data-kind: for %s beside %j, the folders of the other flag are %j',
  (name, volume, expected) => {
    using disk = volumeWith(volume);
    const found = otherFolders(pathsOf(disk.root, name, 'elsewhere'));
    expect(found.map(({ path }) => relative(disk.root, path))).toEqual(expected);
  },
);

test('rule data-kind: an empty start is refused until the user creates the folder that the error names', () => {
  using disk = volumeWith({ 'data.db': FILE, app: REFUSED });
  const paths = pathsOf(disk.root, 'app');
  expect(findEarlierFolder(paths)).toBe(null);
  fs.mkdirSync(
    /would start empty.*empty folder (\S+)/.exec(emptyStartRefusal(paths, 'none')!)![1]!,
  );
  expect(emptyStartRefusal(paths, 'none')).toBe(null);
});

test("rule data-kind: a launcher's folder that the user has created still allows an empty start once it is in use", () => {
  using disk = volumeWith({ 'data.db': FILE });
  const paths = pathsOf(disk.root, 'app');
  fs.mkdirSync(`${paths.path}.kontiki`);
  expect(findEarlierFolder(paths)).toBe(null);
  new PathRecord(paths.path, `${paths.path}.kontiki`).close();
  expect([findEarlierFolder(paths), emptyStartRefusal(paths, 'none')]).toEqual([null, null]);
});
