// Settings in the spellings that files, variables and older manifests have.

import { generateKeyPairSync } from 'node:crypto';
import { mkdirSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { readConfigFile } from '../../../src/cli/serve/config-file.ts';
import { isFlagOfEtcd } from '../../../src/cli/serve/etcd-variables.ts';
import { serveSettings } from '../../../src/cli/serve/serve-config.ts';
import { USED_FLAGS } from '../../../src/cli/serve/serve-flags.ts';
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
    '--name has no effect here: --config-file overrides it',
  ]);
});

test('flags and variables that etcd lacks count beside a file', () => {
  writeFileSync(file, 'name: a');
  const flags = ['--config-file', file, '--backup-dir=/b', '--backup-keep=3', '--audit-log=/a'];
  expect(serveSettings(flags, { KONTIKI_REFUSE_EMPTY_CLUSTER: 'true' })).toMatchObject({
    config: { refuseEmptyCluster: true, backup: { dir: '/b', keep: 3 }, audit: { path: '/a' } },
    warnings: [],
  });
});

test("no flag is taken for etcd's that etcd lacks", () => {
  const ofEtcd = readFileSync(join(import.meta.dirname, 'etcd-flags.txt'), 'utf8').split(/\s/);
  const misjudged = USED_FLAGS.filter(({ name }) => isFlagOfEtcd(name) !== ofEtcd.includes(name));
  expect(misjudged).toEqual([]);
});

test.each([
  ['auto-compaction-retention: 0.5', '0.5 needs a unit'],
  ['auth-token: jwt,sign-method=HS256,tll=1m', 'jwt takes only'],
  ['name: [a\nb: c', 'at line 2'],
  ['ETCD_NAME=a', 'no lines of the form'],
  ['name: {a: b}', 'must be a value'],
  ['max-txn-ops: many', `max-txn-ops in ${file}: "many"`],
  ['client-transport-security: {trusted-ca: x}', 'is not a known setting'],
  ['peer-transport-security: {allowed-cn: [x]}', 'needs --peer-cert-file'],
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
  ['--warning-apply-duration', '48h'],
  ['--max-learners', ''],
  ['--experimental-max-learners', 'two'],
  ['--auth-token', 'jwt,sign-method=none'],
  ['--bcrypt-cost', '2'],
  ['--client-cert-auth', ''],
])('%s=%s is an error that names the flag', (flag, value) => {
  expect(() => serveSettings([`${flag}=${value}`], {})).toThrow(`${flag}: `);
});

test('quotes and a line end are no part of a directory, unless a member already lives there', () => {
  const dataDir = (text: string) => serveSettings([], { ETCD_DATA_DIR: text }).config.dataDir;
  const meant = join(directory, 'data');
  expect([`"${meant}"`, `'${meant}'\r`, `${meant}\r`].map(dataDir)).toEqual([meant, meant, meant]);
  mkdirSync(`${meant}\r/member`, { recursive: true });
  writeFileSync(`${meant}\r/member/identity`, '');
  expect(dataDir(`${meant}\r`)).toBe(`${meant}\r`);
});

function addMember(dataDir: string): void {
  mkdirSync(join(dataDir, 'member'), { recursive: true });
  writeFileSync(join(dataDir, 'member/identity'), '');
}

/** Runs the rest of the test in an empty working directory. */
function enterEmptyDirectory(): void {
  const before = process.cwd();
  process.chdir(mkdtempSync(join(directory, 'cwd-')));
  onTestFinished(() => process.chdir(before));
}

test('an empty --data-dir finds the member of either release', () => {
  enterEmptyDirectory();
  const chosen = () => {
    const { config, warnings } = serveSettings(['--data-dir', ''], {});
    return [config.dataDir, ...warnings];
  };
  expect(chosen()).toEqual(['default.etcd']);
  addMember('.');
  expect(chosen()).toEqual(['.', expect.stringContaining('using the data in')]);
  expect(serveSettings([], {}).config.dataDir).toBe('default.etcd');
  addMember('default.etcd');
  expect(chosen()).toEqual(['default.etcd', expect.stringMatching(/^both /)]);
});

test('a key in upper case does not move a member away from its data', () => {
  enterEmptyDirectory();
  expect(fromFile('Data-Dir: data').config.dataDir).toBe('data');
  addMember('default.etcd');
  expect(fromFile('Data-Dir: data').config.dataDir).toBe('default.etcd');
});

test.each([
  ['ETCD_DEBUG', '*'],
  ['KONTIKI_DEBUG', 'x'],
  ['ETCD_MEMORY_MLOCK', 'true'],
  ['ETCD_EXPERIMENTAL_ENABLE_V2V3', 'x'],
  ['ETCD_EXPERIMENTAL_SNAPSHOT_CATCHUP_ENTRIES', 'x'],
  ['ETCD_ALLOW_INSECURE_PEERS', 'x'],
])('%s=%s is refused, like its flag', (name, value) => {
  expect(() => serveSettings([], { [name]: value })).toThrow(`${name}: `);
  const flag = name
    .replace(/^[A-Z]+_/, '--')
    .toLowerCase()
    .replaceAll('_', '-');
  expect(() => serveSettings([`${flag}=${value}`], {})).toThrow(flag);
});

test('invalid compaction flags stop a member, with or without data', () => {
  enterEmptyDirectory();
  const flags = ['--auto-compaction-mode=revisions', '--auto-compaction-retention=1000'];
  expect(() => serveSettings(flags, {})).toThrow('neither periodic nor revision');
  addMember('default.etcd');
  expect(() => serveSettings(flags, {})).toThrow('neither periodic nor revision');
});

test.each([
  ['quota-backend-bytes: 8.589934592e+09', { quotaBackendBytes: 2 ** 33 }],
  ['snapshot-count: 10_000\nmax-txn-ops: 0x400', { snapshotCount: 10_000, maxTxnOps: 1024 }],
  ['name: 1e3', { name: '1e3' }],
  ['warning-apply-duration: 250000000', { slowApplyMs: 250 }],
  ['experimental-warning-unary-request-duration: 5e+08', { slowCallMs: 500 }],
  ['warning-apply-duration: 2', { slowApplyMs: 2000 }],
  ['watch-progress-notify-interval: 6e+11', { watchProgressNotifyIntervalMs: 600_000 }],
  ['watch-progress-notify-interval: 5.0', { watchProgressNotifyIntervalMs: 5000 }],
  ['---\nname: a\n---\n# end\n', { name: 'a' }],
  ['NAME: a\nMax-Txn-Ops: 5', { name: 'a', maxTxnOps: 5 }],
  ['name: a\nName: b', { name: 'a' }],
])('a file with %j is read as etcd reads it', (content, config) => {
  expect(fromFile(content)).toMatchObject({ config, warnings: [] });
});

test.each([
  ['', 'has no settings'],
  ['# name: a\n---\n', 'has no settings'],
  ['name: a\n---\nname: b', 'only the first document is read'],
  ['peer-transport-security: {peer-client-cert-auth: true}', 'is outdated: use client-cert-auth'],
  [Buffer.from('name: caf\xe9', 'latin1'), 'is not valid UTF-8'],
])('a file with %j starts with a warning', (content, words) => {
  expect(fromFile(content).warnings).toEqual([expect.stringContaining(words)]);
});

test('ca-file names the authority unless trusted-ca-file does', () => {
  const authority = (keys: string) => {
    writeFileSync(file, `Peer-Transport-Security: {${keys}}`);
    return readConfigFile({ text: file, source: '' }).given.get('peer-trusted-ca-file')?.text;
  };
  expect(authority('ca-file: old')).toBe('old');
  expect(authority('trusted-ca-file: new, ca-file: old')).toBe('new');
});

test.each([
  ['a fraction', 'max-txn-ops: 1.5', 'not a whole number'],
  [
    'security in a second document',
    'name: a\n---\nclient-transport-security: {auto-tls: y}',
    '---',
  ],
  ['more than 1 MiB', `# ${'x'.repeat(2 ** 20)}`, 'larger than 1 MiB'],
  ['very many tokens', `name:${' &a'.repeat(50_000)}`, 'more than 20000 YAML tokens'],
  ['an escaped NUL', 'data-dir: "a\\0"', 'contains a NUL character'],
  ['deep nesting', `name: ${'['.repeat(100_000)}`, 'nested more than 64 deep'],
  ['UTF-16 without a byte-order mark', Buffer.from('name: a', 'utf16le'), 'Save it as UTF-8'],
  ['a mapping that hides toString', 'name: {toString: x}', 'must be a value'],
])('a file with %s is refused', (_, content, words) => {
  expect(() => fromFile(content)).toThrow(words);
});

test.each(['utf8', 'utf16le'] as const)(
  'a JWT key in %s with a byte-order mark is read',
  encoding => {
    const pem = generateKeyPairSync('ed25519').privateKey.export({ type: 'pkcs8', format: 'pem' });
    writeFileSync(file, `\ufeff${pem}`.replaceAll('\n', '\r\n'), encoding);
    const { config, warnings } = serveSettings(
      [`--auth-token=jwt,sign-method=EdDSA,priv-key=${file}`],
      {},
    );
    expect([config.tokens.jwt?.algorithm, warnings]).toEqual(['EdDSA', []]);
  },
);
