import { expect, test } from 'vitest';
import { checkConfirmed } from '../../library/run/data.ts';
import { type DataFlags, dataSettingsOf } from './data-settings.ts';

const settings = (flags: Partial<DataFlags>, env = {}) =>
  dataSettingsOf({ fileOnly: false, allowStoredPath: false, ...flags }, env);

test('variables give lists as people type them, and flags come first', () => {
  const env = {
    KONTIKI_DIR: '"data" ',
    KONTIKI_FILE: 'data/a.db, data/b.db,',
    KONTIKI_IGNORE: "logs,'**/*.{log,tmp}'\ncache",
  };
  expect(settings({}, env)).toEqual({
    dir: 'data',
    files: ['data/a.db', 'data/b.db'],
    ignored: ['logs', '**/*.{log,tmp}', 'cache'],
    allowsStoredPath: false,
  });
  expect(settings({ file: ['data/c.db'] }, env)).toMatchObject({ files: ['data/c.db'] });
});

test.each<[Partial<DataFlags>, string]>([
  [{}, 'Give --dir'],
  [{ file: ['a', 'b'] }, 'Several files need --dir'],
  [{ file: ['a'], ignore: ['b'] }, '--ignore needs --dir'],
  [{ file: ['a'], allowStoredPath: true }, '--allow-stored-path needs --dir'],
  [{ dir: '~/notes' }, '--dir ~/notes begins with ~'],
  [{ file: ['$HOME/a.db'] }, '--file $HOME/a.db has a variable'],
  [{ dir: 'a', ignore: ['$DIR/logs'] }, '--ignore $DIR/logs has a variable'],
  [{ dir: 'a', fileOnly: true }, 'Remove --file-only'],
  [{ dir: 'a', filesFrom: 'b' }, 'Remove --files-from'],
])('refuses %j', (flags, text) => {
  expect(() => settings(flags)).toThrow(text);
});

test('KONTIKI_FILES_FROM is refused with the step, unless it is empty', () => {
  expect(() => settings({ dir: 'a' }, { KONTIKI_FILES_FROM: 'b' })).toThrow(
    'go back to --file-only',
  );
  expect(settings({ dir: 'a' }, { KONTIKI_FILES_FROM: '' })).toMatchObject({ dir: 'a' });
});

test('a flag or a variable allows a stored path', () => {
  const allowed = { allowsStoredPath: true };
  expect(settings({ dir: 'a', allowStoredPath: true })).toMatchObject(allowed);
  expect(settings({ dir: 'a' }, { KONTIKI_ALLOW_STORED_PATH: 'true' })).toMatchObject(allowed);
});

test('a single file needs a confirmation with peers or backups', () => {
  expect(() => checkConfirmed(settings({ file: ['a'] }), true)).toThrow('add --file-only');
  checkConfirmed(settings({ file: ['a'] }), false);
  checkConfirmed(settings({ file: ['a'] }, { KONTIKI_FILE_ONLY: 'true' }), true);
});
