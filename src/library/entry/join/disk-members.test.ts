// The plans of joinCluster({ dataDir }).

import { expect, test } from 'vitest';
import { memberAt } from './disk-members.ts';
import { checkJoinOptions, type Variables } from './options.ts';
import { diskMembersOf, planJoin } from './plan.ts';

const KONTIKI_SECRET = 'sixteen characters';
const DEPLOYED = {
  NODE_ENV: 'production',
  KONTIKI_SECRET,
  KONTIKI_PEERS: 'db-0.db,db-1.db,db-2.db',
};

function plan(variables: Variables, options = {}, hostName = 'db-1') {
  const given = { name: 'orders', dataDir: 'data', ...options };
  checkJoinOptions(given);
  return planJoin(given, { variables, hostName, isContainer: false, hasPrivateTmp: false });
}

const members = (...args: Parameters<typeof plan>) => diskMembersOf(plan(...args))!;

test('the names and ids that data directories and backups have stored stay the same', () => {
  const addresses = ['DB-0.db.svc:7000', 'db-0:7100', '10.0.0.1:7000', '[fd00::1]:7001'];
  expect(addresses.map(memberAt).map(({ id, name }) => `${name} ${id}`)).toMatchInlineSnapshot(`
    [
      "db-0 2849802296",
      "db-0:7100 1651377121",
      "10.0.0.1 3363426178",
      "[fd00::1]:7001 3429124046",
    ]
  `);
});

test('an id depends on neither the position nor the domain, nor on having peers', () => {
  const { self, declared } = members(DEPLOYED);
  expect([self.address, declared?.length]).toEqual(['db-1.db:7000', 3]);
  for (const KONTIKI_PEERS of ['db-1.db', 'db-3, db-2 db-1.example.org:7000', undefined]) {
    const variables = { KONTIKI_SECRET, KONTIKI_PEERS, NODE_ENV: 'test' };
    expect(members(variables, {}, 'DB-1.internal').self.id).toBe(self.id);
  }
});

test('a laptop, or a process that is declared to be the only one, has no peers', () => {
  expect(members({ NODE_ENV: 'development' }).declared).toBeNull();
  expect(members({ NODE_ENV: 'production', KONTIKI_ONE_MACHINE: 'true' }).declared).toBeNull();
});

test('the address chooses the entry, and loopback needs no secret', () => {
  expect(members(DEPLOYED, { address: 'db-2.db' }, 'other').self.name).toBe('db-2');
  const local = { peers: ['127.0.0.1:7001', '127.0.0.1:7002'], address: '127.0.0.1:7002' };
  expect(members({}, local).self.name).toBe('127.0.0.1:7002');
});

test.each([
  [{ KONTIKI_PEERS: '' }, {}, 'each would have data of its own'],
  [{ KONTIKI_PEERS: '', NODE_ENV: undefined }, {}, 'KONTIKI_ONE_MACHINE=true'],
  [
    { KONTIKI_PEERS: '', KONTIKI_ADDRESS: 'db-1', KONTIKI_ONE_MACHINE: '1' },
    {},
    'a cluster of its own',
  ],
  [{ KONTIKI_PEERS: 'db-peers' }, {}, 'a DNS name of all replicas does not work'],
  [
    { KONTIKI_PEERS: 'db-0.db,db-10.db' },
    {},
    "no entry of peers (KONTIKI_PEERS) has this host's name",
  ],
  [{ KONTIKI_PEERS: 'db-1:1,db-1:2' }, {}, 'several entries'],
  [{ KONTIKI_PEERS: 'db-1.eu,db-1.us' }, {}, 'would be the same member'],
  [{ KONTIKI_PEERS: 'db-1,db-1' }, {}, 'would be the same member'],
  [{ KONTIKI_PEERS: '_peers._tcp.db' }, {}, 'must name each member'],
  [{ KONTIKI_PEERS: '/run/peers' }, {}, 'must name each member'],
  [{}, { peers: () => [] }, 'must name each member'],
  [{}, { peers: [] }, 'must be a DNS name'],
  [{}, { peers: Array.from({ length: 26 }, (_, i) => `db-${i}`) }, 'at most 25'],
  [{ KONTIKI_PEERS: 'postgres://app:hunter2@db/orders' }, {}, /^(?!.*hunter2).*KONTIKI_STORE/],
  [{ KONTIKI_PEERS: 'db-1', KONTIKI_SECRET: '' }, {}, 'need a secret'],
  [{ KONTIKI_STORE: '/store' }, {}, "can't be combined with a store"],
  [{ KONTIKI_ROLE: 'client' }, {}, 'have no clients'],
  [{ KONTIKI_REFUSE_EMPTY_CLUSTER: 'maybe' }, {}, 'true or false'],
  [{}, { address: 'db-3.db:7000' }, 'must be one of the entries'],
  [{}, { dataDir: undefined }, 'dataDir is undefined'],
  [{}, { dataDir: '' }, 'dataDir is ""'],
  [{}, { voters: 5 }, 'for replicas without disks'],
])('%j with %j is refused', (variables, options, text) => {
  expect(() => plan({ ...DEPLOYED, ...variables }, options)).toThrow(text);
});

test('refuseEmptyCluster concerns only nodes with disks that are not isolated', () => {
  const variables = { ...DEPLOYED, KONTIKI_REFUSE_EMPTY_CLUSTER: 'true' };
  expect(plan(variables).options.refuseEmptyCluster).toBe(true);
  expect(plan(variables, { isolated: true }).options.refuseEmptyCluster).toBeUndefined();
  const platform = { variables, isContainer: false, hasPrivateTmp: false };
  expect(planJoin({ name: 'orders' }, platform).options.refuseEmptyCluster).toBeUndefined();
  expect(() => checkJoinOptions({ name: 'a', refuseEmptyCluster: true })).toThrow('needs dataDir');
});

test('leaseReads: true needs a disk', () => {
  expect(() => checkJoinOptions({ name: 'a', leaseReads: true })).toThrow('needs dataDir');
});
