import { readFile } from 'node:fs/promises';
import { expect, test } from 'vitest';
import { startError } from '../../core/engine/driver/errors.ts';
import { fileFailure } from './file-failure.ts';

const system = (fields: object) => Object.assign(new Error('of the system'), fields);

test.each([
  ['package.json/data', /^package.json\/data can't be used: a part of the path is a file/],
  ['no/such/file', /^no\/such\/file can't be used: .* does not exist/],
  ['src', /it is a folder/],
])('an error of the file %s says what is wrong', async (path, text) => {
  expect(fileFailure(await readFile(path).catch(error => error))?.what).toMatch(text);
});

test('a folder that may not be entered is no bug, for a command or for a node', () => {
  const error = system({ code: 'EACCES', syscall: 'stat', path: '/closed/data' });
  expect(fileFailure(error)?.next).toContain('permission on every parent folder');
  expect(startError(error).code).toBe('STORAGE_DENIED');
});

test('other errors are not blamed on files', () => {
  const ofSockets = [
    system({ code: 'EACCES', syscall: 'listen' }),
    system({ code: 'ECONNRESET', syscall: 'read' }),
  ];
  for (const error of [new TypeError('a bug'), null, ...ofSockets])
    expect(fileFailure(error)).toBe(null);
});
