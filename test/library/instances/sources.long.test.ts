import { readdirSync, rmSync, writeFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import {
  backupDirectory,
  createNode,
  dnsInstances,
  fileStorage,
  localInstances,
  tcpTransport,
} from '../../../src/library/entry/index.ts';
import { testDirectory } from '../../support/directories.ts';
import { nameServer } from '../../support/name-server.ts';
import { freePorts } from '../../support/process-ports.ts';

test('DNS gives A records at a port, SRV records, or nobody', async () => {
  const dns = await nameServer(name => (name === 'a.test' ? ['127.0.0.2', 'one.a.test:81'] : []));
  onTestFinished(dns.close);
  const options = { servers: [dns.address] };
  expect(await dnsInstances('a.test', 80, options)()).toEqual(['127.0.0.2:80']);
  expect(await dnsInstances('a.test', undefined, options)()).toEqual(['one.a.test:81']);
  expect(await dnsInstances('b.test', 80, options)()).toEqual([]);
  expect(await dnsInstances('localhost', 80)()).toContain('127.0.0.1:80');
});

test('instances with one list take its free addresses', async () => {
  const instances = (await freePorts(2)).map(port => `127.0.0.1:${port}`);
  const options = { instances, foundersMin: 2, transport: tcpTransport() };
  await using first = await createNode(options);
  await using second = await createNode(options);
  await expect(createNode(options)).rejects.toMatchObject({ code: 'TRANSPORT_FAILED' });
  await Promise.all([first.ready, second.ready]);
  expect(second.instances.map(({ address }) => address).sort()).toEqual(instances.sort());
});

test('a directory drops dead processes, keeps other files, and is made anew', async () => {
  const dir = testDirectory();
  for (const file of ['999999999-20001', 'notes']) writeFileSync(`${dir}/${file}`, '');
  const instances = localInstances(dir);
  await using node = await createNode({ instances, transport: tcpTransport() });
  await node.ready;
  expect(readdirSync(dir).sort()).toEqual([expect.stringContaining(`${process.pid}-`), 'notes']);
  rmSync(dir, { recursive: true });
  await expect.poll(instances, { timeout: 15_000 }).toEqual([node.instances[0]!.address]);
  await node.close();
  expect(readdirSync(dir)).toEqual([]);
});

test('a directory refuses an address that it would never list', async () => {
  const options = { instances: localInstances(testDirectory()), transport: tcpTransport() };
  await expect(createNode({ ...options, address: '127.0.0.1:0' })).rejects.toMatchObject({
    code: 'INVALID_OPTION',
    message: expect.stringContaining('chooses a free port'),
  });
});

const STORE = backupDirectory('never-opened');

test.each([
  [{ id: 1 }, "id can't be used with instances"],
  [{ instances: undefined }, 'instances is undefined'],
  [{ instances: ['no-port'] }, "a list of 'host:port'"],
  [{ instances: [] }, 'no address of this machine'],
  [{ transport: undefined }, 'transport is missing'],
  [
    { machine: { apply() {}, snapshot() {}, restore() {}, commandVersion: 1.5 } },
    'positive integer',
  ],
  [
    { checkpoint: { store: { save() {}, load() {} } } },
    'lacks loadLease(), saveLease(), loadJournal(), appendJournal(), pruneJournal().',
  ],
  [{ checkpoint: { store: { ...STORE, appendJournal: undefined } } }, 'lacks appendJournal().'],
  [{ checkpoint: { store: { ...STORE, load: async () => null } } }, 'the journal would bypass'],
  [{ checkpoint: { store: { ...STORE, takeMessages: undefined } } }, 'both sendMessage() and'],
  [{ checkpoint: { store: STORE, requireLease: false } }, '0.13 without the option first'],
  [{ checkpoint: { store: STORE, requireLease: 'no' } }, 'checkpoint.requireLease is'],
  [{ role: 'client', checkpoint: { store: STORE, requireLease: false } }, 'Remove the option'],
  [{ stateOnEveryInstance: false }, 'keeps the state. Remove the option'],
  [{ stateOnEveryInstance: 0 }, 'stateOnEveryInstance is'],
  [{ voters: 4 }, '3 or 5'],
  [{ foundersMin: '3' }, 'must be a number'],
  [{ zones: 'a' }, 'Did you mean zone?'],
  [{ heartbeatMs: -1 }, 'positive'],
])('%j is refused', async (wrong, text) => {
  const options = { instances: ['127.0.0.1:0'], transport: tcpTransport(), ...wrong };
  await expect(createNode(options as never)).rejects.toMatchObject({
    code: 'INVALID_OPTION',
    message: expect.stringContaining(text),
  });
});

test('requireLease and stateOnEveryInstance accept true', async () => {
  await using node = await createNode({
    instances: localInstances(testDirectory()),
    transport: tcpTransport(),
    checkpoint: { store: backupDirectory(testDirectory()), requireLease: true },
    stateOnEveryInstance: true,
  });
  await node.map('m').set('k', 1);
  expect(await node.map('m').get('k')).toBe(1);
});

test('a node waits for the directory of one that is about to end, and says so', async () => {
  const options = {
    id: 1,
    peers: { 1: '127.0.0.1:0' },
    storage: fileStorage(testDirectory()),
    transport: tcpTransport(),
  };
  await using old = await createNode(options);
  await old.map('m').set('k', 1);
  const warn = (text: string) => void (text.includes('waiting up to') && old.close());
  await using next = await createNode({ ...options, logger: { warn } });
  expect(await next.map('m').get('k')).toBe(1);
});
