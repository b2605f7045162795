// Who may do what, at three members with mutual TLS. Each call goes to the next member, so that most meet one
// which has just heard of a change.

import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { type Method, methods } from '../../../src/etcd/api/methods.ts';
import { ROUTES, type Route } from '../../../src/etcd/server/gateway/routes.ts';
import { auditLines } from '../../support/audited-work.ts';
import { hasOpenssl } from '../../support/certificates.ts';
import {
  addUser,
  ask,
  b64,
  type Door,
  follow,
  type Json,
  must,
  signedIn,
} from '../../support/json-calls.ts';
import { clientOptions, TlsCluster } from '../../support/tls-cluster.ts';

vi.setConfig({ testTimeout: 120_000, hookTimeout: 120_000 });

const APP = { key: b64('app/'), range_end: b64('app0') };
const key = b64('app/k');
const foreign = b64('other');
/** Leases with a key of app/, with a foreign key behind one of app/, and without keys. */
const OWN = 1;
const FOREIGN = 2;
const LINE = 3;
const leader = { name: b64('app/e'), key: b64('app/e/9'), rev: 1 };

/** Of app/: `owner` reads and writes, `reader` and `writer` do one of it, `guest` neither. */
const USERS = ['root', 'owner', 'reader', 'writer', 'guest'];
const ALL = [...USERS, 'nobody'];
const ROOT = ['root'];
const BOTH = ['root', 'owner'];
const READ = [...BOTH, 'reader'];
const WRITE = [...BOTH, 'writer'];
const DENIED = { code: 7, message: 'etcdserver: permission denied' };

const grpcOnly = (method: Method, name: string, request = name): Route => ({
  ...method,
  request: `${request}Request`,
  response: `${name}Response`,
});
const OPEN_SESSION = grpcOnly(methods.store.openSession, 'OpenSession');
const inTxn = (op: object): object => ({ success: [op] });
const nested = (txn: object): object => ({ failure: [{ request_txn: txn }] });

type Row = [what: string, route: string | Route, request: object, allowed: readonly string[]];
const plain = (allowed: readonly string[], pattern: RegExp): Row[] =>
  [...ROUTES.keys()].filter(route => pattern.test(route)).map(route => [route, route, {}, allowed]);

// biome-ignore format: a table
const TABLE: Row[] = [
  ['read a key', 'kv/range', { key }, READ],
  ['read a range locally', 'kv/range', { ...APP, serializable: true }, READ],
  ['read beyond the range', 'kv/range', { key, range_end: b64('app1') }, ROOT],
  ['read as a stream', grpcOnly(methods.kv.rangeStream, 'RangeStream', 'Range'), APP, READ],
  ['put', 'kv/put', { key }, WRITE],
  ['put and see the old value', 'kv/put', { key, prev_kv: true }, BOTH],
  ['put on a foreign lease', 'kv/put', { key, lease: FOREIGN }, ROOT],
  ['append', grpcOnly(methods.store.append, 'Append'), { key }, BOTH],
  ['delete', 'kv/deleterange', { key }, WRITE],
  ['delete and see the old value', 'kv/deleterange', { key, prev_kv: true }, BOTH],
  ['compare', 'kv/txn', { compare: [{ key }] }, READ],
  ['put in a transaction', 'kv/txn', inTxn({ request_put: { key } }), WRITE],
  ['CVE-2026-33343: nested read', 'kv/txn', nested(inTxn({ request_range: { key: foreign } })), ROOT],
  ['CVE-2026-33343: nested put', 'kv/txn', nested(inTxn({ request_put: { key: foreign } })), ROOT],
  ['CVE-2026-33343: nested comparison', 'kv/txn', nested({ compare: [{ key: foreign }] }), ROOT],
  ['mended in 3.6.11: old value', 'kv/txn', inTxn({ request_put: { key, prev_kv: true } }), BOTH],
  ['mended in 3.6.11: lease', 'kv/txn', inTxn({ request_put: { key, lease: FOREIGN } }), ROOT],
  ['watch', 'watch', { create_request: APP }, READ],
  ['GHSA-xg4h-6gfc-h4m8: watch from a key on', 'watch', { create_request: { key, range_end: 'AA==' } }, ROOT],
  ['CVE-2026-33413: compact', 'kv/compaction', { revision: 1 }, ROOT],
  ['CVE-2026-33413: list members', 'cluster/member/list', {}, USERS],
  ['CVE-2026-33413: raise an alarm', 'maintenance/alarm', { action: 'ACTIVATE' }, ROOT],
  ['CVE-2026-33413: grant a lease', 'lease/grant', { TTL: 600 }, USERS],
  ['renew a lease', 'lease/keepalive', { ID: OWN }, WRITE],
  ['renew a foreign lease', 'lease/keepalive', { ID: FOREIGN }, ROOT],
  ['see the time of a lease', 'lease/timetolive', { ID: FOREIGN }, USERS],
  ['see the keys of a lease', 'lease/timetolive', { ID: OWN, keys: true }, READ],
  ['list leases', 'lease/leases', {}, ROOT],
  ['revoke a foreign lease', 'lease/revoke', { ID: FOREIGN }, ROOT],
  ['lock', 'lock/lock', { name: b64('app/l'), lease: LINE }, BOTH],
  ['unlock', 'lock/unlock', { key }, WRITE],
  ['campaign', 'election/campaign', { name: leader.name, lease: LINE }, BOTH],
  ['ask who leads', 'election/leader', leader, READ],
  ['observe', 'election/observe', leader, READ],
  ['proclaim', 'election/proclaim', { leader }, BOTH],
  ['resign', 'election/resign', { leader }, BOTH],
  ['see a user', 'auth/user/get', { name: 'guest' }, ['root', 'guest']],
  ['see a role', 'auth/role/get', { role: 'guest' }, ['root', 'guest']],
  ['open a session', OPEN_SESSION, {}, USERS],
  ['declare the members', grpcOnly(methods.members.declare, 'Declare'), { names: ['a'] }, ROOT],
  ['finish an upgrade', grpcOnly(methods.upgrades.upgrade, 'Upgrade'), { finish: true }, ROOT],
  ...plain(ALL, /auth\/(status|authenticate)/),
  ...plain(USERS, /maintenance\/(status|alarm)/),
  ...plain(ROOT, /maintenance\/(?!status|alarm)|member\/(?!list)|auth\/(user|role)\/(?!get)|able$/),
];

test('the table has every call but those of health checks', () => {
  const paths = TABLE.map(
    ([, route]) => (typeof route === 'string' ? ROUTES.get(route)! : route).path,
  );
  const all = Object.values(methods).flatMap<Method>(Object.values);
  expect(all.filter(({ path }) => !paths.includes(path))).toEqual(Object.values(methods.health));
});

describe.skipIf(!hasOpenssl()).each(['gRPC', 'gateway'] as const)('by %s', way => {
  let cluster: TlsCluster;
  let turn = 0;
  const certificates = new Map<string, Door['tls']>();

  /** By a certificate with this common name. */
  function as(user: string): Door {
    if (user === 'nobody') return { way, endpoint: cluster.processes.endpoints[turn++ % 3]! };
    if (!certificates.has(user)) certificates.set(user, clientOptions(cluster.accessOf(user)).tls);
    return { way, endpoint: cluster.access.endpoints[turn++ % 3]!, tls: certificates.get(user) };
  }

  /** By a token of another member, over the certificate of root, which must then count for nothing. */
  async function byToken(user: string): Promise<Door> {
    return user === 'nobody' ? as(user) : { ...(await signedIn(as('root'), user)), ...as('root') };
  }

  async function allCaughtUp(): Promise<void> {
    for (const _ of cluster.access.endpoints) await must(as('root'), 'auth/status');
  }

  /** Some rows end a lease or switch permissions off when root has its turn, which is the last. */
  async function prepare(): Promise<void> {
    await must(as('root'), 'auth/enable');
    await allCaughtUp();
    for (const ID of [OWN, FOREIGN, LINE]) await ask(as('root'), 'lease/grant', { ID, TTL: 600 });
    const leases = { 'app/own': OWN, 'app/shared': FOREIGN, other: FOREIGN };
    for (const [name, lease] of Object.entries(leases))
      await must(as('root'), 'kv/put', { key: b64(name), lease });
  }

  beforeAll(async () => {
    cluster = await TlsCluster.start(dataDir => [
      '--bcrypt-cost=4',
      `--audit-log=${dataDir}.audit`,
    ]);
    for (const name of ['root', 'guest']) await addUser(as('root'), name);
    for (const [name, permType] of Object.entries({
      owner: 'READWRITE',
      reader: 'READ',
      writer: 'WRITE',
    }))
      await addUser(as('root'), name, { ...APP, permType });
    await prepare();
  });

  afterAll(() => cluster?.[Symbol.asyncDispose]());

  test.each(TABLE.filter(([, route]) => way === 'gRPC' || typeof route === 'string'))(
    '%s',
    async (what, route, request, allowed) => {
      const row = TABLE.findIndex(([name]) => name === what);
      for (const [i, user] of ALL.toReversed().entries()) {
        // Rows and users take turns with the two proofs.
        const door = (i + row) % 2 === 0 ? await byToken(user) : as(user);
        const answer = await ask(door, route, request);
        const text = answer.message ?? answer.cancel_reason ?? '';
        if (!allowed.includes(user))
          expect(text, user).toContain(user === 'nobody' ? 'user name is empty' : DENIED.message);
        else expect(isServed(answer), `${user}: ${text}`).toBe(true);
      }
      if (route === 'lease/revoke' || route === 'auth/disable') await prepare();
    },
  );

  test('a permission counts at every member from its answer on, and so does its end', async () => {
    for (let round = 0; round < 6; round++, turn++) {
      await must(as('root'), 'auth/role/grant', {
        name: 'guest',
        perm: { key, permType: 'READWRITE' },
      });
      for (const route of ['kv/range', 'kv/put']) await must(as('guest'), route, { key });
      await must(as('root'), 'auth/role/revoke', { role: 'guest', key });
      const answers = ['kv/range', 'kv/put'].map(route => ask(as('guest'), route, { key }));
      expect(await Promise.all(answers)).toEqual([DENIED, DENIED]);
    }
  });

  test('a watch and an observer end with their permission, and hear of nothing after it', async () => {
    await addUser(as('root'), 'leaving', APP);
    const line = { name: b64('app/o'), lease: LINE };
    const won = await must(as('root'), 'election/campaign', line);
    await allCaughtUp();
    using watch = follow(await byToken('leaving'), 'watch', { create_request: APP });
    using observer = follow(as('leaving'), 'election/observe', line);
    expect([await watch.next(), await observer.next()]).toMatchObject([
      { created: true },
      { kv: {} },
    ]);
    await must(as('root'), 'auth/user/revoke', { name: 'leaving', role: 'leaving' });
    await must(as('root'), 'election/proclaim', { leader: won.leader, value: b64('news') });
    expect((await watch.next()).cancel_reason).toContain(DENIED.message);
    expect(await observer.next()).toEqual(DENIED);
  });

  test('a token ends with its password, its user, and a switch-off', async () => {
    await addUser(as('root'), 'brief');
    const user = { name: 'brief', password: 'secret' };
    for (const routes of [['user/changepw'], ['user/delete', 'user/add'], ['disable', 'enable']]) {
      const door = await byToken('brief');
      await must(door, 'maintenance/status');
      for (const route of routes) await must(as('root'), `auth/${route}`, user);
      await allCaughtUp();
      expect(await ask(door, 'maintenance/status')).toMatchObject({ code: 16 });
    }
  });

  test('a session gives its kept answers to nobody but its user', async () => {
    const { session } = await must(as('owner'), OPEN_SESSION);
    const put = (user: string, request: object) =>
      ask({ ...as(user), metadata: { 'kontiki-session': `${session}/1` } }, 'kv/put', request);
    const { header } = await put('owner', { key, prev_kv: true });
    expect((await put('owner', { key, prev_kv: true })).header.revision).toBe(header.revision);
    expect((await put('writer', { key })).message).toContain('session has ended');
  });

  test('permissions and tokens outlast a crash, and the audit log names users but no password', async () => {
    const door = await byToken('writer');
    await cluster.processes.killAll();
    await Promise.all([0, 1, 2].map(number => cluster.restart(number)));
    await must(door, 'kv/put', { key: b64('app/last') });
    expect(await ask(door, 'kv/range', { key })).toEqual(DENIED);
    const path = `${cluster.processes.member(0).dataDir}.audit`;
    const last = { key: 'app/last', user: 'writer', address: expect.stringMatching(/^127/) };
    await expect.poll(() => auditLines(path).at(-1), { timeout: 15_000 }).toMatchObject(last);
    expect(auditLines(path)[0]).toMatchObject({ op: 'userAdd', name: 'root' });
    expect(readFileSync(path, 'utf8')).not.toMatch(/secret|\$2/);
  });
});

/** The call has reached its service, which may find fault with an empty request. */
function isServed({ code = 0, canceled }: Json): boolean {
  return !canceled && [0, 3, 5, 9, 11].includes(code);
}
