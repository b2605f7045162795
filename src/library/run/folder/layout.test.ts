import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { pathOfText } from '../../run-format/folder-entries.ts';
import { findEarlierFolder } from './earlier-node.ts';
import { type FolderSettings, layoutOf } from './layout.ts';
import { LocalFolder } from './local-folder.ts';

const layout = (given: Partial<FolderSettings>, apart = {}) =>
  layoutOf({ dir: 'no-data', files: [], ignored: [], ...given }, apart);

test.each<[Partial<FolderSettings>, string]>([
  [{ dir: '.' }, 'contains the working directory'],
  [{ dir: '..' }, 'contains the working directory'],
  [{ dir: 'package.json' }, 'is a file'],
  [{ files: ['app.db'] }, 'must be inside --dir'],
  [{ files: ['no-data'] }, 'must be inside --dir'],
  [{ files: ['no-data/db/app.db'], ignored: ['db'] }, 'which would be lost'],
  [{ ignored: ['**'] }, 'the whole folder'],
  [{ ignored: ['./'] }, 'the whole folder'],
  [{ ignored: ['no-data/logs'] }, "Write --ignore 'logs'"],
  [{ ignored: ['tmp/*', '!tmp/keep'] }, 'no exceptions'],
  [{ ignored: ['cache,sessions'] }, 'Repeat the flag'],
  [{ ignored: ['/no-logs'] }, "write --ignore 'no-logs'"],
  [{ ignored: ['/tmp'] }, "write --ignore 'tmp'. For the absolute path, write --ignore '//tmp'"],
  [{ ignored: ['/tmp/*'] }, "write --ignore 'tmp/*'"],
  [{ ignored: ['["cache"]'] }, `write --ignore './["cache"]'`],
  [{ ignored: ['["cache", "logs"]'] }, 'without brackets'],
  [{ ignored: ['[cache'] }, 'without brackets'],
  [{ ignored: ["'cache'"] }, 'or quotes'],
  [{ ignored: ['../cache.db'] }, 'an absolute path'],
  [{ dir: '/dev' }, 'is a mount point'],
])('rule folder-limits: refuses %j', (given, text) => {
  expect(() => layout(given)).toThrow(text);
});

test("rule folder-limits: refuses a folder with the node's own data", () => {
  expect(() => layout({}, { 'the backups': 'no-data/backups' })).toThrow('contains the backups');
});

test.each([
  ['logs', ['logs', 'logs/a', 'logs/.b/c'], ['uploads/logs', 'logs2', '']],
  ['./logs/', ['logs/a'], ['a']],
  [join(process.cwd(), 'no-data/logs'), ['logs/a'], ['a']],
  ['*.log', ['a.log', '.a.log'], ['uploads/a.log']],
  ['**/*.{log,tmp}', ['a.log', 'b/ä.tmp'], ['a.logs']],
  ['cache.db', ['cache.db-wal', 'cache.db-journal'], ['cache.db2']],
  ['audit', ['audit/a-wal'], ['audit-journal', 'audit-wal']],
  ['{db,db-wal}', ['db', 'db-wal'], ['db-shm']],
  ['*.db-wal', [], ['a.db-wal', 'a.db']],
  ['*.db-*', ['a.db-old'], ['a.db-wal', 'a.db-shm', 'a.db-journal', 'a.db-mj0A1B2C9D3']],
  ['**/*.{log,wal}', ['db/20270110.log', 'db/LOG.log'], ['db/000004.log', 'a.duckdb.wal']],
  ['cache', ['cache/000004.log', 'cache/a.db-wal', 'cache/a.duckdb.wal'], ['cache.wal']],
  ['./[ab]', ['a/x'], ['ab']],
  ['[0-9]', ['1/x'], ['a']],
  ['[Ll]ogs', ['Logs/x'], ['L']],
  ['bücher', ['bücher/a'], []],
])('--ignore %s', (pattern, ignored, kept) => {
  const { isIgnored } = layout({ ignored: [pattern] });
  expect([...ignored, ...kept].filter(path => isIgnored(pathOfText(path)))).toEqual(ignored);
});

test.each([
  ['//tmp', '/tmp/a.db'],
  ['//no-cache.db', '/no-cache.db-wal'],
  ['/tmp/a-journal', '/tmp/a-journal'],
])('--ignore %s confirms the loss of %s', (pattern, path) => {
  const { mayBeLost, ignored } = layout({ ignored: [pattern] });
  expect([mayBeLost(path), mayBeLost('/var/a.db'), ignored]).toEqual([true, false, []]);
});

test('rule data-kind: a launcher starts beside the folder of one that has not joined yet', () => {
  using root = fs.mkdtempDisposableSync(join(tmpdir(), 'kontiki-layout-'));
  const first = new LocalFolder(layout({ dir: join(root.path, '1') }), () => {});
  fs.mkdirSync(join(first.folder, 'node'));
  const path = join(root.path, '2');
  const second = { path, hasDir: true, databases: [], dataDir: `${path}.kontiki/node` };
  expect(findEarlierFolder(second)).toBe(null);
  first.close();
});
