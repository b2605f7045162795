// The commands for users, roles and alarms: their errors, their effects, and their lines in the audit log.

import { describe, expect, test, vi } from 'vitest';
import { etcdErrors, kontikiErrors } from '../../../src/etcd/api/errors.ts';
import { CommandTag } from '../../../src/etcd/kv/commands/command.ts';
import { encodeClock } from '../../../src/etcd/kv/commands/lease-commands.ts';
import { ALARM_TAG } from '../../../src/etcd/server/access/alarm-table.ts';
import { AuditLog } from '../../../src/etcd/server/audit/audit-log.ts';
import { NAME_BYTES_MAX } from '../../../src/etcd/server/formats/caller-header.ts';
import { CHECK_TAG } from '../../../src/etcd/server/formats/check-tag.ts';
import { append, apply, install, put, remove, text } from '../../support/kv-commands.ts';
import { type Change, GatedStore, MEMBER, message } from './gated-store.ts';

const ROOT = { user: 'root' };
const LONGEST = 'n'.repeat(NAME_BYTES_MAX);
const k = btoa('k');

function audited() {
  const audit = Object.create(AuditLog.prototype) as AuditLog;
  const calls = { record: vi.fn(), beginCommand: vi.fn(), changed: vi.fn(), advanceTo: vi.fn() };
  return { store: new GatedStore(Object.assign(audit, calls)), ...calls };
}

test.each<[Change, object, object | null]>([
  ['userAdd', { name: '' }, etcdErrors.userEmpty],
  ['userAdd', { name: `${LONGEST}n` }, kontikiErrors.nameTooLong],
  ['userAdd', { name: 'app' }, etcdErrors.userExists],
  ['userChangePassword', { name: 'x' }, etcdErrors.userNotFound],
  ['userDelete', { name: 'x' }, etcdErrors.userNotFound],
  ['userDelete', { name: 'root' }, etcdErrors.invalidAuthManagement],
  ['userGrantRole', { user: 'x', role: 'app' }, etcdErrors.userNotFound],
  ['userGrantRole', { user: 'app', role: 'x' }, etcdErrors.roleNotFound],
  ['userGrantRole', { user: 'app', role: 'app' }, null],
  ['userRevokeRole', { name: 'root', role: 'root' }, etcdErrors.invalidAuthManagement],
  ['userRevokeRole', { name: 'root', role: 'app' }, etcdErrors.roleNotGranted],
  ['userRevokeRole', { name: 'app', role: 'root' }, etcdErrors.roleNotGranted],
  ['userRevokeRole', { name: 'x', role: 'app' }, etcdErrors.userNotFound],
  ['roleAdd', { name: '' }, etcdErrors.roleEmpty],
  ['roleAdd', { name: `${LONGEST}n` }, kontikiErrors.nameTooLong],
  ['roleAdd', { name: 'app' }, etcdErrors.roleExists],
  ['roleDelete', { role: 'root' }, etcdErrors.invalidAuthManagement],
  ['roleDelete', { role: 'x' }, etcdErrors.roleNotFound],
  ['roleGrantPermission', { name: 'app' }, etcdErrors.permissionNotGiven],
  ['roleGrantPermission', { name: 'app', perm: {} }, etcdErrors.invalidAuthManagement],
  [
    'roleGrantPermission',
    { name: 'app', perm: { key: k, rangeEnd: k } },
    etcdErrors.invalidAuthManagement,
  ],
  ['roleGrantPermission', { name: 'x', perm: { key: k } }, etcdErrors.roleNotFound],
  [
    'roleRevokePermission',
    { role: 'app', key: k, rangeEnd: btoa('l') },
    etcdErrors.permissionNotGranted,
  ],
  ['authEnable', {}, null],
])('%s with %j changes nothing', (op, fields, error) => {
  const { store, record } = audited();
  const { settings } = store.enabled().gate.accounts;
  record.mockClear();
  expect(store.change(op, fields, ROOT)).toBe(error);
  expect(store.gate.accounts.settings).toBe(settings);
  expect(record).not.toHaveBeenCalled();
});

test.each<[Change, object, object]>([
  ['userAdd', { name: LONGEST }, { name: LONGEST }],
  ['userDelete', { name: 'app' }, { name: 'app' }],
  ['userChangePassword', { name: 'app', hashedPassword: k }, { name: 'app' }],
  ['userGrantRole', { user: 'app', role: 'root' }, { name: 'app', role: 'root' }],
  ['userRevokeRole', { name: 'app', role: 'app' }, { name: 'app', role: 'app' }],
  ['roleAdd', { name: LONGEST }, { role: LONGEST }],
  ['roleDelete', { role: 'app' }, { role: 'app' }],
  [
    'roleGrantPermission',
    { name: 'app', perm: { permType: 1, key: k, rangeEnd: btoa('l') } },
    { role: 'app', access: 'write', key: 'k', rangeEnd: 'l' },
  ],
  ['roleRevokePermission', { role: 'app', key: k }, { role: 'app', key: 'k', rangeEnd: '' }],
  ['authDisable', {}, {}],
])('only root may %s, which takes one auth revision and is audited', (op, fields, logged) => {
  const { store, record } = audited();
  expect(store.enabled().gate.accounts.settings.revision).toBe(8);
  const onChange = vi.fn();
  store.gate.accounts.onChange = onChange;
  expect(store.change(op, fields, { user: 'app' })).toBe(etcdErrors.permissionDenied);
  expect(store.change(op, fields, ROOT)).toBeNull();
  expect(onChange).toHaveBeenCalled();
  expect(record).toHaveBeenLastCalledWith(expect.objectContaining(ROOT), {
    op,
    revision: 1,
    authRevision: 9,
    ...logged,
  });
});

test('authentication needs root with its role, and protects them only while it is on', () => {
  const store = new GatedStore();
  const { accounts } = store.gate;
  expect(store.change('authEnable')).toBe(etcdErrors.rootUserNotFound);
  store.must('userAdd', { name: 'root' });
  expect(store.change('authEnable')).toBe(etcdErrors.rootRoleNotFound);
  store.must('userGrantRole', { user: 'root', role: 'root' });
  store.storeSecret(1);
  store.must('authDisable');
  expect(accounts.settings).toEqual({ isOn: false, revision: 3, secret: '' });
  store.must('authEnable');
  for (const byte of [2, 3]) store.storeSecret(byte);
  expect(accounts.settings).toEqual({ isOn: true, revision: 3, secret: '02' });
  store.must('authDisable');
  expect(accounts.settings).toEqual({ isOn: false, revision: 4, secret: '' });
  store.must('userRevokeRole', { name: 'root', role: 'root' });
  store.must('roleAdd', { name: 'root' });
  store.must('roleDelete', { role: 'root' });
  store.must('userDelete', { name: 'root' });
  expect([accounts.userNames(), accounts.roleNames()]).toEqual([[], []]);
});

test('a user has its password unless it wants none, and its roles in the order of bytes', () => {
  const store = new GatedStore().enabled();
  const { accounts } = store.gate;
  store.must('userAdd', { name: 'a', hashedPassword: k });
  store.must('userAdd', { name: 'b', hashedPassword: k, options: { no_password: true } });
  expect(['a', 'b'].map(name => text(accounts.user(name)!.password))).toEqual(['k', '']);
  for (const role of ['root', 'app']) store.must('userGrantRole', { user: 'a', role });
  expect(accounts.user('a')!.roles).toEqual(['app', 'root']);
  expect(accounts.userNames()).toEqual(['a', 'app', 'b', 'root']);
  expect(accounts.roleNames()).toEqual(['app', 'root']);
});

test('a new password ends earlier tokens, and so does the deletion of the user', () => {
  const store = new GatedStore().enabled();
  const write = (signedAt: number) => store.send({ user: 'app', signedAt }, put('k'));
  expect(write(8)).toBeNull();
  store.must('userChangePassword', { name: 'app' });
  expect([8, 9, 0].map(write)).toEqual([etcdErrors.invalidAuthToken, null, null]);
  store.must('userDelete', { name: 'app' });
  expect([99, 0].map(write)).toEqual([etcdErrors.invalidAuthToken, etcdErrors.permissionDenied]);
});

test("the members' own commands need no user", () => {
  const store = new GatedStore().enabled();
  const onCheck = vi.fn();
  store.gate.onCheck = onCheck;
  const check = Uint8Array.of(CHECK_TAG, 7);
  expect(apply(store.kv, encodeClock(5), check)).toEqual([{ revision: 1 }, { revision: 1 }]);
  expect(store.kv.store.leases.clock).toBe(5);
  expect(onCheck).toHaveBeenCalledExactlyOnceWith(check);
});

test('the audit log learns the caller of each change, and the revision of a snapshot', async () => {
  const { store, beginCommand, changed } = audited();
  apply(store.kv, put('a'));
  store.send(ROOT, remove('a'));
  expect(beginCommand.mock.calls).toMatchObject([
    [{ user: '' }, CommandTag.PUT],
    [ROOT, CommandTag.DELETE_RANGE],
  ]);
  expect(changed).toHaveBeenCalledTimes(2);
  const follower = audited();
  await install(store.kv, follower.store.kv);
  expect(follower.advanceTo).toHaveBeenCalledWith(3);
});

describe('An alarm', () => {
  const alarm = (action: string, type: string, memberID = 7) =>
    Uint8Array.of(ALARM_TAG, ...message('AlarmRequest', { action, alarm: type, memberID }));
  const txn = (fields: object) => Uint8Array.of(CommandTag.TXN, ...message('TxnRequest', fields));
  const putOp = { requestPut: { key: k } };
  const deleteOp = { requestDeleteRange: { key: k } };
  const grant = Uint8Array.of(CommandTag.LEASE_GRANT, ...message('LeaseGrantRequest', { ID: 1 }));
  const GROWING = [
    ...[put('k'), append('k', 'v'), grant, txn({ success: [deleteOp], failure: [putOp] })],
    txn({ success: [{ requestTxn: { success: [putOp] } }] }),
  ];
  const SHRINKING = [remove('k'), txn({ success: [{ requestTxn: { success: [deleteOp] } }] })];

  test.each([
    ['NOSPACE', etcdErrors.noSpace, { revision: 1 }],
    ['CORRUPT', etcdErrors.corrupt, etcdErrors.corrupt],
  ])('%s of an operator refuses writes until it is cleared', (type, ofGrowing, ofShrinking) => {
    const store = new GatedStore();
    expect(store.send({}, alarm('ACTIVATE', type))).toBeNull();
    expect(apply(store.kv, ...GROWING)).toEqual(GROWING.map(() => ofGrowing));
    expect(apply(store.kv, ...SHRINKING)).toMatchObject(SHRINKING.map(() => ofShrinking));
    store.send(MEMBER, alarm('DEACTIVATE', type));
    store.send({}, alarm('DEACTIVATE', type, 8));
    store.send({}, alarm('DEACTIVATE', 'NONE'));
    expect(store.send({}, put('k'))).toBe(ofGrowing);
    store.send({}, alarm('DEACTIVATE', type));
    expect(store.send({}, put('k'))).toBeNull();
  });

  test('of a member refuses nothing, and that member or an operator clears it', () => {
    const store = new GatedStore();
    for (const caller of [MEMBER, {}]) {
      store.send(MEMBER, alarm('ACTIVATE', 'NOSPACE'));
      expect(store.send({}, put('k'))).toBeNull();
      store.send(caller, alarm('DEACTIVATE', 'NOSPACE'));
      expect(store.gate.alarms.all).toEqual([]);
    }
  });

  test('needs root, is audited, and is refused when there are 256', () => {
    const { store, record } = audited();
    store.enabled();
    expect(store.send({ user: 'app' }, alarm('ACTIVATE', 'NOSPACE'))).toBe(
      etcdErrors.permissionDenied,
    );
    record.mockClear();
    store.send(ROOT, alarm('DEACTIVATE', 'CORRUPT', 255));
    for (let id = 1; id <= 256; id++) store.send(ROOT, alarm('ACTIVATE', 'NOSPACE', id));
    expect(store.send(ROOT, alarm('ACTIVATE', 'NOSPACE', 257))).toBe(etcdErrors.tooManyRequests);
    expect(record).toHaveBeenCalledTimes(257);
    expect(record.mock.calls.slice(0, 2).map(([, event]) => event)).toEqual([
      { op: 'alarmOff', revision: 1, alarm: 'CORRUPT', member: 'ff' },
      { op: 'alarmOn', revision: 1, alarm: 'NOSPACE', member: '1' },
    ]);
  });
});
