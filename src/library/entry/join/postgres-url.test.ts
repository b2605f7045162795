// URLs as providers and typing mistakes make them, with a stub in place of the package pg.

import { inspect } from 'node:util';
import { expect, test } from 'vitest';
import { messageOf } from '../../../core/base/errors.ts';
import { createNode } from '../create-node.ts';
import { joinCluster } from './join-cluster.ts';
import { parsePeers } from './peers.ts';
import { openStore } from './store.ts';

const URL_TEXT = 'postgres://app:Zk9w@db.invalid/app';
const failure = (message: string, code?: string) => Object.assign(new Error(message), { code });

/** All that a store with this value says while each connection fails. */
async function outputOf(value: string, error: unknown): Promise<string> {
  const said: string[] = [];
  class Pool {
    connect = () => Promise.reject(error);
    end = async () => {};
  }
  try {
    const warn = (text: string) => void said.push(text);
    const { store, location } = openStore(value, 'orders', { warn, loadDriver: () => ({ Pool }) });
    said.push(location!);
    await store.load({ signal: new AbortController().signal });
  } catch (thrown) {
    said.push(inspect(thrown));
  }
  return said.join('\n');
}

const PASSWORDS = [
  '47/Zk9w+x=',
  '/Zk9w',
  'X@q7/Zk9w',
  '47?Zk9w',
  '47#Zk9w',
  'Zk9w/x',
  'a,Zk9w',
  'a Zk9w',
  'x@Zk9w?a=b',
];
const MISTYPED = [
  ...PASSWORDS.map(password => `postgres://app:${password}@db.invalid/app`),
  ...[
    '',
    '//',
    'postgres:',
    'postgres:/',
    'postgres:///',
    'postgres//',
    'mysql://',
    'jdbc:postgresql://',
    '"postgres://',
    'DATABASE_URL=postgres://',
  ].map(start => `${start}app:Zk9w@db.invalid/app`),
  'postgres://app:Zk9w/app',
  'postgres://app%3AZk9w%40db.invalid/app',
  'postgres://db.invalid/app&password=Zk9w',
  'postgres://db.invalid/app?schema=a?password=Zk9w',
  'host=db.invalid password=Zk9w',
  'Host=db.invalid;Pwd=Zk9w',
  'app:Zk9w',
];

test.each(MISTYPED)('the store %s is not printed, even if the driver quotes it', async value => {
  const error = Object.assign(failure(`can't use ${value}`), { input: value });
  const output = await outputOf(value, error);
  expect(output).toContain('postgres://');
  expect(output).not.toMatch(/Zk9w/i);
});

test.each([URL_TEXT, ...MISTYPED])('the peers %s are refused and not printed', value => {
  for (const peers of [value, [value]])
    expect(() => parsePeers(peers)).toThrow(/^(?!.*Zk9w).*KONTIKI_PEERS/s);
});

test('a URL in the wrong option is not printed', async () => {
  const instance = { instances: ['127.0.0.1:1'], transport: {} };
  for (const call of [
    () => joinCluster(URL_TEXT as never),
    () => joinCluster({ name: 'orders', checkpoint: URL_TEXT as never }),
    () => createNode({ ...instance, checkpoint: URL_TEXT } as never),
    () => createNode({ ...instance, checkpoint: { store: URL_TEXT } } as never),
    () => createNode({ ...instance, instances: URL_TEXT } as never),
    () => createNode({ ...instance, instances: [URL_TEXT] } as never),
  ])
    await expect(call()).rejects.toThrow(/^(?!.*Zk9w).*INVALID_OPTION/s);
});

test.each([
  [
    'no pg_hba.conf entry for host "a", user "b", database "c", no encryption',
    '28000',
    'sslmode=verify-full',
  ],
  ['connection is insecure (try using `sslmode=require`)', '28000', 'sslmode=verify-full'],
  ['SSL/TLS required', '28000', 'sslmode=verify-full'],
  ['self-signed certificate in certificate chain', 'SELF_SIGNED_CERT_IN_CHAIN', 'sslrootcert='],
  ['unable to verify the first certificate', 'UNABLE_TO_VERIFY_LEAF_SIGNATURE', 'sslrootcert='],
  ['Hostname/IP does not match', 'ERR_TLS_CERT_ALTNAME_INVALID', 'host name'],
  ['The server does not support SSL connections', undefined, 'sslmode=disable'],
  ["ENOENT: no such file or directory, open 'system'", 'ENOENT', 'In place of sslrootcert=system'],
  ['password authentication failed for user "Zk9w"', '28P01', 'percent-encode'],
  ['connect ENETUNREACH', 'ENETUNREACH', 'IPv4'],
])('the error "%s" names its remedy', async (message, code, remedy) => {
  const output = await outputOf(URL_TEXT, failure(message, code));
  expect(output).toContain(remedy);
  expect(output).not.toContain('Zk9w');
});

test('a connection that fails at each address gives each reason', () => {
  const error = new AggregateError([failure('refused at a'), failure('refused at b')]);
  expect(messageOf(error)).toBe('refused at a; refused at b');
});

test.each([
  ['?sslmode=require&channel_binding=require&pgbouncer=true&connection_limit=1', false],
  ['?schema=staging&options=-csearch_path%3Da&user=app@server', false],
  ['?currentSchema=staging', true],
  ['?search_path=staging', true],
  ['?dbname=staging', true],
  ['?schema=', true],
  ['?schema=a&schema=b', true],
  ['#?schema=staging', true],
])('the parameters %s are refused: %s', async (query, isRefused) => {
  const output = await outputOf(URL_TEXT + query, failure('down'));
  expect(output).toContain(isRefused ? 'INVALID_OPTION' : 'postgres://db.invalid/app');
});

test('the processes of one machine meet only if their URLs name the same schema', () => {
  class Pool {
    readonly options: object;
    constructor(options: object) {
      this.options = options;
    }
    connect = () => Promise.reject();
    end = async () => {};
  }
  const settings = { warn() {}, loadDriver: () => ({ Pool }) };
  const [none, usual, staging] = ['', '?schema=public', '?schema=staging'].map(
    query => openStore(URL_TEXT + query, 'orders', settings).identity,
  );
  expect(usual).toBe(none);
  expect(staging).not.toBe(none);
});
