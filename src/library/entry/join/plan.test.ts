import { expect, test } from 'vitest';
import { localInstances } from '../../instances/open/system-local-instances.ts';
import type { Variables } from './options.ts';
import { planJoin } from './plan.ts';

const KONTIKI_SECRET = 'sixteen characters';
const LAPTOP = { NODE_ENV: 'development' };
const DEPLOYED = { NODE_ENV: 'production', KONTIKI_SECRET, KONTIKI_STORE: '/store' };

function plan(variables: Variables, options = {}, machine = {}) {
  const platform = { variables, isContainer: false, hasPrivateTmp: false, ...machine };
  return planJoin({ name: 'orders', ...options }, platform);
}

test.each(['development', 'test', '"local"'])('a laptop with NODE_ENV=%s needs nothing', mode => {
  expect(plan({ NODE_ENV: mode }).peers).toBe('project');
});

test.each([
  ['with NODE_ENV=production', { NODE_ENV: 'production' }, {}],
  ['without NODE_ENV=development', {}, {}],
  ['without NODE_ENV=development', { NODE_ENV: '' }, {}],
  ['with NODE_ENV=staging', { NODE_ENV: 'staging' }, {}],
  ['on Heroku', { DYNO: 'web.1', NODE_ENV: 'development' }, {}],
  ['in a container', { CI: 'true', NODE_ENV: 'test' }, { isContainer: true }],
])('a process that runs %s needs peers, a store or one machine', (place, variables, machine) => {
  const peersWith = (more: Variables) => plan({ ...variables, ...more }, {}, machine).peers;
  const unset = { KONTIKI_PEERS: '', KONTIKI_STORE: ' ', KONTIKI_ONE_MACHINE: 'false' };
  for (const more of [{}, unset]) expect(() => peersWith(more)).toThrow(`runs ${place},`);
  const directory = { KONTIKI_PEERS: '/shared' };
  expect(() => peersWith(directory)).toThrow('even on a shared volume');
  expect(peersWith({ ...directory, KONTIKI_ONE_MACHINE: 'force' })).toMatchObject({
    kind: 'directory',
  });
  expect(peersWith({ KONTIKI_STORE: '/store' })).toBe('store');
  expect(peersWith({ KONTIKI_ONE_MACHINE: 'Force\r' })).toBe('machine');
  expect(peersWith({ KONTIKI_PEERS: 'app', KONTIKI_SECRET })).toMatchObject({ kind: 'network' });
});

test.each([{ DYNO: 'web.1' }, { KUBERNETES_SERVICE_HOST: '10.0.0.1' }, { VERCEL: '1' }])(
  'with %j, KONTIKI_ONE_MACHINE needs force wherever nothing else finds the other replicas',
  platform => {
    const left = { ...platform, KONTIKI_ONE_MACHINE: 'true' };
    for (const options of [{}, { peers: '/run/orders' }, { dataDir: 'data' }]) {
      expect(() => plan(left, options)).toThrow('KONTIKI_ONE_MACHINE=force');
      expect(() => plan({ ...left, NODE_ENV: 'development' }, options)).toThrow('=force');
      plan({ ...left, KONTIKI_ONE_MACHINE: 'force' }, options);
      plan(left, { ...options, oneMachine: true });
      plan({ KONTIKI_ONE_MACHINE: 'true' }, options, { isContainer: true });
    }
    const secret = KONTIKI_SECRET;
    plan(left, { store: '/store' });
    plan(left, { store: { saveLease() {} } });
    plan(left, { peers: 'app', secret });
    plan(left, { dataDir: 'data', peers: 'a,b,c', address: 'a', secret });
    plan(left, { isolated: true });
  },
);

test.each([
  [{}, {}, 'NODE_ENV=development'],
  [LAPTOP, { isContainer: true }, 'KONTIKI_ONE_MACHINE=true'],
  [{ DYNO: 'web.1' }, {}, 'KONTIKI_ONE_MACHINE=force'],
])('the refusal for %j and %j is short, and names %s', (variables, machine, setting) => {
  for (const options of [{}, { peers: '/run/orders' }, { dataDir: 'data' }]) {
    expect(() => plan(variables, options, machine)).toThrow(setting);
    expect(() => plan(variables, options, machine)).toThrow(/^.{1,360}$/);
  }
});

test.each([
  ['orders-peers', 'peers from the DNS name orders-peers, port 7000'],
  [' orders.internal.:7100\n', 'peers from the DNS name orders.internal., port 7100'],
  ['_peers._tcp.orders', 'peers from the DNS name _peers._tcp.orders'],
  ['a, b:1 [fd00::1]:2,fd00::2,a', 'peers a:7000, b:1, [fd00::1]:2, [fd00::2]:7000'],
  ['# all\na, # first\r\n# x,\nb,\nc # last', 'peers a:7000, b:7000, c:7000'],
  ['10.0.0.1', 'peers 10.0.0.1:7000'],
  ['/run/my orders', 'peers on this machine only (/run/my orders)'],
])('KONTIKI_PEERS=%j', (KONTIKI_PEERS, description) => {
  expect(plan({ ...DEPLOYED, KONTIKI_PEERS }).peers).toMatchObject({ description });
});

test.each(['http://a:7000', 'a:0', 'a:70000', '"a"', 'run/orders'])('%s are no peers', peers => {
  expect(() => plan(DEPLOYED, { peers })).toThrow('must be a DNS name');
});

test.each(['a,', 'a,b, # c', ',b,c', 'a, ,c', ','])('the list %j is incomplete', KONTIKI_PEERS => {
  for (const options of [{}, { dataDir: 'data', address: 'a' }])
    expect(() => plan({ KONTIKI_SECRET, KONTIKI_PEERS }, options)).toThrow('may have been cut');
});

test('only peers on loopback work without a secret or certificates', () => {
  const loopback = ['localhost:1', '127.0.0.2:1', '[::1]:1'];
  for (const peers of [loopback, './peers', localInstances('peers')])
    expect(plan(LAPTOP, { peers }).options.secret).toBeUndefined();
  for (const peers of ['app', [...loopback, '10.0.0.1:1'], () => loopback]) {
    expect(() => plan({ KONTIKI_SECRET: '' }, { peers })).toThrow('need a secret');
    expect(plan({ KONTIKI_SECRET_FILE: 'f' }, { peers }).options.secret).toEqual({ file: 'f' });
    expect(plan({ KONTIKI_SECRET }, { peers, tls: {} }).options.secret).toBeUndefined();
  }
  expect(() => plan({}, { peers: loopback, address: '0.0.0.0:1' })).toThrow('need a secret');
});

test.each([
  [{ KONTIKI_PEERS: 'localhost:1,localhost:2' }, 'needs three replicas'],
  [{ KONTIKI_ONE_MACHINE: '1' }, 'PrivateTmp'],
  [{ KONTIKI_ISOLATED: 'true', NODE_ENV: 'production' }, 'KONTIKI_ISOLATED=force'],
  [{ KONTIKI_REHEARSAL: 'true' }, 'would be no rehearsal'],
  [{ KONTIKI_RUN_JOBS: 'nope' }, 'true or false'],
  [{ KONTIKI_ROLE: 'worker' }, 'member or client'],
  [{ KONTIKI_SECRET, KONTIKI_SECRET_FILE: 'f' }, 'both set'],
])('%j is refused', (variables, text) => {
  expect(() => plan(variables, {}, { hasPrivateTmp: true })).toThrow(text);
});

test('an option wins over its variable, unless it is undefined', () => {
  const variables = { ...DEPLOYED, KONTIKI_RUN_JOBS: '0' };
  const { options } = plan(variables, { runJobs: true, store: undefined });
  expect(options).toMatchObject({ runJobs: true, store: '/store' });
});

test.each([
  [{ KONTIKI_ISOLATED: 'true', NODE_ENV: 'test' }, true],
  [{ KONTIKI_ISOLATED: 'force' }, true],
  [{ NEXT_PHASE: 'phase-production-build', KONTIKI_ISOLATED: 'true' }, false],
])('with %j nothing of production is touched', (variables, runJobs) => {
  const given = { peers: 'app', store: '/other', backups: {} };
  expect(plan({ ...DEPLOYED, ...variables }, given)).toEqual({
    peers: 'isolated',
    options: { name: 'orders', isolated: true, runJobs },
  });
});

test('only a worker of next dev leaves the data directory alone', () => {
  const isIsolated = (variables: Record<string, string>) =>
    plan(variables, { dataDir: 'data', oneMachine: true }).peers === 'isolated';
  const server = { NEXT_PRIVATE_WORKER: '1', NODE_ENV: 'development' };
  const worker = { ...server, IS_NEXT_WORKER: 'true' };
  expect([server, worker, { ...worker, NODE_ENV: 'production' }].map(isIsolated)).toEqual([
    false,
    true,
    false,
  ]);
});

test('a rehearsal runs jobs only with the option, whatever the variable says', () => {
  const variables = { ...DEPLOYED, KONTIKI_RUN_JOBS: 'true' };
  const backups = { rehearsal: true };
  expect(plan(variables, { backups }).options.runJobs).toBe(false);
  expect(plan(variables, { backups, runJobs: true }).options.runJobs).toBe(true);
});

test('KONTIKI_REHEARSAL makes a rehearsal, and never ends one', () => {
  const optionsOf = (KONTIKI_REHEARSAL: string, rehearsal: boolean) =>
    plan({ ...LAPTOP, KONTIKI_REHEARSAL }, { dataDir: 'data', backups: { rehearsal } }).options;
  for (const options of [optionsOf('true', false), optionsOf('false', true)])
    expect(options).toMatchObject({ backups: { rehearsal: true }, runJobs: false });
  expect(() => optionsOf('maybe', false)).toThrow('KONTIKI_REHEARSAL');
});

test("a store of the application's own does not choose the peers", () => {
  const options = { store: { saveLease() {} } };
  expect(plan(LAPTOP, options).peers).toBe('project');
  expect(() => plan(DEPLOYED, options)).toThrow('two environments');
  expect(plan({ ...DEPLOYED, KONTIKI_ONE_MACHINE: '1' }, options).peers).toBe('machine');
});

test('a variable behind a byte order mark is named in a warning or refusal, without its value', () => {
  const variables = { ...LAPTOP, '\ufeffKONTIKI_STORE': 'hunter2' };
  const text = /^(?!.*hunter2).*KONTIKI_STORE is not set.*byte order mark/;
  expect(plan(variables).warnings).toEqual([expect.stringMatching(text)]);
  expect(() => plan({ ...variables, NODE_ENV: 'production' })).toThrow(text);
});

test('a variable that nobody reads is named in a warning or refusal, without its value', () => {
  const text = /^(?!.*hunter2).*unrecognized environment variable KONTIKI_BACKUP,/;
  expect(plan({ ...LAPTOP, KONTIKI_BACKUP: 'hunter2' }).warnings).toEqual([
    expect.stringMatching(text),
  ]);
  expect(() => plan({ KONTIKI_BACKUP: 'hunter2' })).toThrow(text);
});

test('the variables of Kubernetes, of commands and of tests cause no warning', () => {
  const { warnings } = plan({
    ...LAPTOP,
    KONTIKI_ENDPOINTS: 'a:1',
    KONTIKI_SEED: '1',
    KONTIKI_EMPTY: '',
    KONTIKI_SERVICE_HOST: '10.0.0.1',
    KONTIKI_APP_SERVICE_PORT_HTTP: '80',
    KONTIKI_PORT: 'tcp://10.0.0.1:80',
    KONTIKI_PORT_80_TCP_ADDR: '10.0.0.1',
  });
  expect(warnings).toEqual([]);
  expect(
    plan({ ...LAPTOP, KONTIKI_PORT: '7000', KONTIKI_RESTORE_FROM: 'a' }).warnings,
  ).toHaveLength(2);
});
