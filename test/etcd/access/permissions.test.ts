// A request is allowed exactly if its caller may touch each key that it could touch, while users and roles change.

import { expect, test } from 'vitest';
import { etcdErrors } from '../../../src/etcd/api/errors.ts';
import type { RequestOp, TxnRequest } from '../../../src/etcd/api/kv.ts';
import { encodeRangeRequest } from '../../../src/etcd/api/kv-codec.ts';
import { toBytes } from '../../../src/etcd/api/proto-writer.ts';
import { EMPTY } from '../../../src/etcd/kv/bytes.ts';
import {
  authorize,
  namesKeys,
  type PermissionCheck,
  requires,
} from '../../../src/etcd/server/access/permission-checks.ts';
import { install } from '../../support/kv-commands.ts';
import { seedRange } from '../../support/proof.ts';
import { seedsIn } from '../../support/storm-seeds.ts';
import { encoded, Generator, KEYS } from '../kv/store-commands.ts';
import { type Command, fromLatin1, latin1, Model } from '../kv/store-model.ts';
import { GatedStore, message } from './gated-store.ts';

const USERS = ['ada', 'bob'];
const ROLES = ['x', 'y', 'z'];
const BOUNDS = ['\0', ...KEYS].sort();
/** Each bound, and the first key after it, which stands for all keys up to the next bound. */
const ALL_KEYS = BOUNDS.flatMap(key => [key, `${key}\0`]);
const READ = 0;
const WRITE = 1;
const READWRITE = 2;

type Keys = { readonly key: Uint8Array; readonly rangeEnd?: Uint8Array };
type Need = `${number} ${string}`;

/** As in etcd, an empty range still needs its first key. */
function needs(type: number, { key, rangeEnd = EMPTY }: Keys): Need[] {
  const from = latin1(key);
  const to = latin1(rangeEnd);
  const keys = ALL_KEYS.filter(one => one === from || (one > from && (to === '\0' || one < to)));
  return keys.map(one => `${type} ${one}` as const);
}

class Run {
  readonly seen = new Set<string>();
  readonly #store = new GatedStore().enabled();
  /** Gets snapshots only, so it must forget the rights that it has cached. */
  readonly #follower = new GatedStore();
  readonly #model = new Model();
  readonly #random: Generator;
  readonly #rolesOf = new Map<string, Set<string>>();
  /** By role, and then by range. */
  readonly #granted = new Map<string, Map<string, Need[]>>();

  constructor(seed: number) {
    this.#random = new Generator(seed, this.#model);
  }

  async play(): Promise<this> {
    for (let step = 0; step < 400; step++) {
      if (step < 30 || this.#random.chance(30)) this.#changeAccounts();
      const user = this.#random.pick(USERS);
      this.#write(user, this.#random.command());
      this.#read(this.#store, user);
      if (step % 40 !== 0) continue;
      await install(this.#store.kv, this.#follower.kv);
      for (const one of USERS) this.#read(this.#follower, one);
    }
    return this;
  }

  #changeAccounts(): void {
    const random = this.#random;
    const user = random.pick(USERS);
    const role = random.pick(ROLES);
    const roles = this.#rolesOf.get(user);
    const ranges = this.#granted.get(role);
    const store = this.#store;
    if (roles === undefined) {
      store.must('userAdd', { name: user });
      this.#rolesOf.set(user, new Set());
    } else if (ranges === undefined) {
      store.must('roleAdd', { name: role });
      this.#granted.set(role, new Map());
    } else if (random.chance(3)) {
      store.must('userDelete', { name: user });
      this.#rolesOf.delete(user);
    } else if (random.chance(8)) {
      store.must('roleDelete', { role });
      this.#granted.delete(role);
      for (const own of this.#rolesOf.values()) own.delete(role);
    } else if (!roles.has(role) && random.chance(50)) {
      store.must('userGrantRole', { user, role });
      roles.add(role);
    } else if (roles.has(role) && random.chance(10)) {
      store.must('userRevokeRole', { name: user, role });
      roles.delete(role);
    } else this.#changePermission(role, ranges);
  }

  #changePermission(role: string, ranges: Map<string, Need[]>): void {
    const random = this.#random;
    if (ranges.size > 0 && random.chance(25)) {
      const range = random.pick([...ranges.keys()]);
      this.#store.must('roleRevokePermission', { role, ...JSON.parse(range) });
      return void ranges.delete(range);
    }
    const key = random.pick(BOUNDS);
    const end = random.pick(['', '\0', ...BOUNDS.filter(one => one > key)]);
    const range = { key: btoa(key), rangeEnd: btoa(end) };
    const permType = random.pick([READ, WRITE, READWRITE]);
    this.#store.must('roleGrantPermission', { name: role, perm: { permType, ...range } });
    const keys = { key: fromLatin1(key), rangeEnd: fromLatin1(end) };
    const types = permType === READWRITE ? [READ, WRITE] : [permType];
    ranges.set(
      JSON.stringify(range),
      types.flatMap(type => needs(type, keys)),
    );
  }

  #write(user: string, command: Command): void {
    const isAllowed = command.tag !== 'compact' && this.#may(user, this.#needsOf(command));
    const error = this.#store.send({ user }, encoded(command));
    expect({ command, isAllowed: error !== etcdErrors.permissionDenied }).toEqual({
      command,
      isAllowed,
    });
    if (isAllowed) this.#model.apply(command);
    expect(this.#store.kv.store.revision).toBe(this.#model.revision);
    this.seen.add(`${command.tag} ${isAllowed}`);
  }

  #read({ gate, kv }: GatedStore, user: string): void {
    const range = this.#random.range();
    const create = { key: btoa(latin1(range.key)), rangeEnd: btoa(latin1(range.rangeEnd)) };
    const id = 1 + this.#random.below(3);
    const check = (kind: keyof typeof requires, request: Uint8Array, needed: Need[]) => {
      const error = authorize(gate.accounts.rightsOf(user), 0, requires[kind], request, kv.view);
      const isAllowed = this.#may(user, needed);
      expect(error, kind).toBe(isAllowed ? null : etcdErrors.permissionDenied);
      this.seen.add(`${kind} ${isAllowed}`);
    };
    check('range', toBytes(encodeRangeRequest, range), needs(READ, range));
    check('range', message('RangeRequest', { key: create.key }), needs(READ, { key: range.key }));
    check('watch', message('WatchRequest', { createRequest: create }), needs(READ, range));
    const timeToLive = message('LeaseTimeToLiveRequest', { ID: id, keys: true });
    check('timeToLive', timeToLive, this.#needsOfLease(READ, BigInt(id)));
  }

  #may(user: string, needed: readonly Need[]): boolean {
    const roles = [...(this.#rolesOf.get(user) ?? [])];
    const rights = roles.flatMap(role => [...this.#granted.get(role)!.values()].flat());
    return needed.every(need => rights.includes(need));
  }

  #needsOf(command: Exclude<Command, { tag: 'compact' }>): Need[] {
    switch (command.tag) {
      case 'put':
        return this.#needsOfOp({ kind: 'put', put: command.request });
      case 'delete':
        return this.#needsOfOp({ kind: 'deleteRange', deleteRange: command.request });
      case 'txn':
        return this.#needsOfTxn(command.request);
      case 'append':
        return [...needs(READ, command), ...needs(WRITE, command)];
      case 'revoke':
        return this.#needsOfLease(WRITE, command.id);
      case 'grant':
        return [];
    }
  }

  #needsOfTxn({ compare, success, failure }: TxnRequest): Need[] {
    const ofOps = [...success, ...failure].flatMap(op => this.#needsOfOp(op!));
    return [...compare.flatMap(one => needs(READ, one)), ...ofOps];
  }

  #needsOfOp(op: NonNullable<RequestOp>): Need[] {
    if (op.kind === 'txn') return this.#needsOfTxn(op.txn);
    if (op.kind === 'range') return needs(READ, op.range);
    const write = op.kind === 'put' ? op.put : op.deleteRange;
    const ofLease = op.kind === 'put' ? this.#needsOfLease(WRITE, op.put.lease) : [];
    return [...needs(WRITE, write), ...(write.prevKv ? needs(READ, write) : []), ...ofLease];
  }

  #needsOfLease(type: number, id: bigint): Need[] {
    const kvs = [...this.#model.at(this.#model.now).values()];
    return kvs.filter(({ lease }) => id !== 0n && lease === id).flatMap(kv => needs(type, kv));
  }
}

test.each(seedsIn(seedRange({ ci: '4-8', proof: '4-500' })))(
  'a request is allowed exactly if each of its keys is, seed %i',
  async seed => void (await new Run(seed).play()),
);

test('the runs allow and deny each kind of request', async () => {
  const seen: string[] = [];
  for (const seed of seedsIn('1-3')) seen.push(...(await new Run(seed).play()).seen);
  for (const kind of ['put', 'delete', 'txn', 'append', 'range', 'watch', 'timeToLive'])
    expect(seen).toEqual(expect.arrayContaining([`${kind} true`, `${kind} false`]));
});

const store = new GatedStore().enabled();
for (const [key, rangeEnd] of [
  ['job/', 'job0'],
  ['\0', ''],
  ['half/', 'half/m'],
  ['v'.repeat(200), ''],
])
  store.must('roleGrantPermission', {
    name: 'app',
    perm: { key: btoa(key!), rangeEnd: btoa(rangeEnd!) },
  });
const mayApp = (check: PermissionCheck, request: Uint8Array) =>
  authorize(store.gate.accounts.rightsOf('app'), 0, check, request, store.kv.view) === null;

test.each([
  ['line', 'LeaderRequest', { name: btoa('job') }, { name: btoa('half') }],
  ['alarm', 'AlarmRequest', { action: 'GET' }, { action: 'ACTIVATE' }],
  ['upgrade', 'UpgradeRequest', {}, { finish: true }],
  ['ownUser', 'AuthUserGetRequest', { name: 'app' }, { name: 'root' }],
  ['ownRole', 'AuthRoleGetRequest', { role: 'app' }, { role: 'root' }],
  ['watch', 'WatchRequest', { cancelRequest: {} }, { createRequest: { key: btoa('a') } }],
  ['watch', 'WatchRequest', { createRequest: {} }, { createRequest: { rangeEnd: btoa('a') } }],
  ['range', 'RangeRequest', { key: btoa('v'.repeat(200)) }, { key: btoa('v'.repeat(199)) }],
  ['range', 'RangeRequest', { key: btoa('k') }, {}],
] as const)('%s allows a %s like %j, and not like %j', (kind, name, allowed, denied) => {
  expect([allowed, denied].map(one => mayApp(requires[kind], message(name, one)))).toEqual([
    true,
    false,
  ]);
});

test('a held key is checked later, and counts as a key', () => {
  expect(mayApp(requires.heldKey, EMPTY)).toBe(true);
  expect([requires.heldKey, requires.put, requires.lease].map(namesKeys)).toEqual([
    true,
    true,
    false,
  ]);
});

test.each([
  ['a', 'z', ['half/ half/m', 'job/ job0', 'k k\0', `${'v'.repeat(200)} ${'v'.repeat(200)}\0`]],
  ['half/a', 'job/x', ['half/a half/m', 'job/ job/x']],
  ['half/m', 'job/', []],
  ['k', null, ['k k\0', `${'v'.repeat(200)} ${'v'.repeat(200)}\0`]],
])('the readable parts of a range from %j to %j are listed', (from, to, parts) => {
  const within = (user: string) =>
    [
      ...store.gate.accounts
        .rightsOf(user)
        .read.rangesWithin(fromLatin1(from), to === null ? null : fromLatin1(to)),
    ].map(part => `${latin1(part.from)} ${part.to && latin1(part.to)}`);
  expect(within('app')).toEqual(parts);
  expect(within('root')).toEqual([`${from} ${to}`]);
});
