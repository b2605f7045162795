import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { checkExpanded, checkExpandedOrFound } from './system-unexpanded.ts';

const braced = (name: string): string => `$\{${name}}`;

test.each([
  ...['~', '~/notes', '~ada/notes', '~\\notes'].map(path => [path, 'begins with ~']),
  ...['$HOME/a', '/srv/$app', 'data-$NODE', `a${braced('n:-1')}`, '/a/$(POD)', '%AppData%\\a'].map(
    path => [path, 'has a variable'],
  ),
])('%s is refused', (path, text) => {
  for (const check of [checkExpanded, checkExpandedOrFound])
    expect(() => check('--dir', path!)).toThrow(`--dir ${path} ${text}`);
});

test.each(['./~/notes', 'a/~b', 'notes~', '~$*', '/home/host$/a', 'a$b', '100%', 'a%20b%20c'])(
  '%s is an ordinary path',
  path => expect(() => checkExpanded('--dir', path)).not.toThrow(),
);

test("Kontiki's own data stays in a folder that has a variable's name", () => {
  using root = fs.mkdtempDisposableSync(join(tmpdir(), 'kontiki-unexpanded-'));
  fs.mkdirSync(join(root.path, '$APP.d'));
  expect(() => checkExpandedOrFound('dataDir', join(root.path, '$APP.d/new'))).not.toThrow();
  expect(() => checkExpandedOrFound('dataDir', join(root.path, '$APP.d/$NODE'))).toThrow(
    'variable',
  );
});

test('a value that may have a password is not shown', () => {
  expect(() => checkExpanded('--backup', 'ada:hunter2@$HOST')).toThrow('--backup has a variable');
});
