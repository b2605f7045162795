import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { suiteDirectory } from '../../../../test/support/directories.ts';
import { systemMemberHost } from '../member/system-host.ts';
import { checkRootPasswordFile, readRootPassword } from './root-password.ts';

const directory = suiteDirectory();

function read(content: string | Buffer): string {
  writeFileSync(join(directory, 'password'), content);
  return readRootPassword(systemMemberHost, join(directory, 'password'));
}

test.each([
  'pä ss#',
  '\ufeffpä ss#\r\n',
  '\n  pä ss# \t\n\n',
  '# Ansible managed\rpä ss#\r',
  Buffer.from('\ufeffpä ss#\r\n', 'utf16le'),
  Buffer.from('\ufeffpä ss#', 'utf16le').swap16(),
])('the password is read from saved form %#', content => {
  expect(read(content)).toBe('pä ss#');
});

test.each([
  ['is empty', ' \n'],
  ['only a comment', '# Ansible\n# managed\n'],
  ['72 bytes', 'ä'.repeat(37)],
  ['UTF-8', Buffer.from('pä', 'latin1')],
  ['UTF-8', Buffer.from('pass', 'utf16le')],
  ['only a comment', '# Ansible managed\n'],
])('a file is refused with "%s"', (reason, content) => {
  expect(() => read(content)).toThrow(reason);
});

test.each(['one\ntwo\n', 'a\x1bb'])('%j is the password, as for the chart of 0.4', content => {
  expect(read(content)).toBe(content);
});

test('a generated password may begin with #', () => {
  expect(read('#x7!\n')).toBe('#x7!');
});

test.each([
  ['x'.repeat(72), []],
  ['', ['is empty']],
  ['#one\n#two\n', ['only a comment']],
  ['one\ntwo\n', ['has several lines']],
])('a start with the content %j only warns: %j', (content, reasons) => {
  writeFileSync(join(directory, 'password'), content);
  const warnings: string[] = [];
  const logger = { warn: (text: string) => void warnings.push(text) };
  checkRootPasswordFile(systemMemberHost, join(directory, 'password'), logger);
  expect(warnings).toEqual(reasons.map(reason => expect.stringContaining(reason)));
  expect(() => checkRootPasswordFile(systemMemberHost, join(directory, 'other'), logger)).toThrow(
    "can't be read (ENOENT)",
  );
});
