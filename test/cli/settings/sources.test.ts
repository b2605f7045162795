// Settings in the spellings that files, variables and older manifests have.

import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { serveSettings } from '../../../src/cli/serve/serve-config.ts';
import { removeDirectory, temporaryDirectory } from '../../support/process-ports.ts';

const directory = temporaryDirectory();
const file = join(directory, 'etcd.yml');
afterAll(() => removeDirectory(directory));

function fromFile(content: string | Buffer, ...flags: string[]) {
  writeFileSync(file, content);
  return serveSettings(flags, { ETCD_CONFIG_FILE: file });
}

const YAML = 'name: 01\npre-vote: no\nexperimental-watch-progress-notify-interval: 5000000000\n';

test.each([
  ['UTF-8', YAML],
  ['a BOM and CRLF', `\ufeff${YAML.replaceAll('\n', '\r\n')}`],
  ['UTF-16', Buffer.from(`\ufeff${YAML}`, 'utf16le')],
  ['JSON', '{"name":"01","pre-vote":false,"wal-dir":null,"watch-progress-notify-interval":"5s"}'],
])('a file with %s is read', (_, content) => {
  const config = { name: '01', preVote: false, walDir: '', watchProgressNotifyIntervalMs: 5000 };
  expect(fromFile(content)).toMatchObject({ config, warnings: [] });
});

test('what a file leaves without effect is told, and the protection of members stays', () => {
  const { config, warnings } = fromFile('name: a\nnmae: b', '--name=c', '--peer-secret-file=s');
  expect(config).toMatchObject({ name: 'a', memberProof: { secret: { file: 's' } } });
  expect(warnings).toEqual([
    `unrecognized setting nmae in ${file}`,
    '--name has no effect here: --config-file takes its place',
  ]);
});

test.each([
  ['name: [a\nb: c', 'at line 2'],
  ['ETCD_NAME=a', 'no lines of the form'],
  ['name: {a: b}', 'must be a value'],
  ['max-txn-ops: many', `max-txn-ops in ${file}: "many"`],
  ['client-transport-security: {trusted-ca: x}', 'is no setting'],
  ['peer-transport-security: {allowed-cn: [x]}', 'nothing else is checked'],
])('a file with %j is refused', (content, words) => {
  expect(() => fromFile(content)).toThrow(words);
});

test("an old name works, and today's wins", () => {
  const learners = (...flags: string[]) => serveSettings(flags, {}).config.maxLearners;
  expect(learners('--experimental-max-learners=2')).toBe(2);
  expect(learners('--max-learners=3', '--experimental-max-learners=2')).toBe(3);
});

test.each([
  ['--experimental-watch-progress-notify-interval', '48h'],
  ['--max-learners', ''],
  ['--experimental-max-learners', 'two'],
])('%s=%s, with which earlier releases start, is a warning', (flag, value) => {
  const { config, warnings } = serveSettings([`${flag}=${value}`], {});
  expect(config).toEqual(serveSettings([], {}).config);
  expect(warnings).toEqual([expect.stringMatching(`^${flag}: .* The default is used`)]);
});

test('quotes and a line end are no part of a directory, unless a member already lives there', () => {
  const dataDir = (text: string) => serveSettings([], { ETCD_DATA_DIR: text }).config.dataDir;
  const meant = join(directory, 'data');
  expect([`"${meant}"`, `'${meant}'\r`, `${meant}\r`].map(dataDir)).toEqual([meant, meant, meant]);
  mkdirSync(`${meant}\r/member`, { recursive: true });
  writeFileSync(`${meant}\r/member/identity`, '');
  expect(dataDir(`${meant}\r`)).toBe(`${meant}\r`);
});
