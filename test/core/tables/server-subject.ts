// The server's state: keys, leases, accounts, alarms, and the records of members and backups.

import { concatBytes } from '../../../src/core/base/bytes.ts';
import { MemoryBackend } from '../../../src/etcd/kv/backend/memory.ts';
import { CommandTag } from '../../../src/etcd/kv/commands/command-tag.ts';
import {
  encodeClock,
  encodeExpiry,
  encodeRenewal,
} from '../../../src/etcd/kv/commands/lease-commands.ts';
import { KvMachine } from '../../../src/etcd/kv/kv-machine.ts';
import { ACCOUNT_CHANGES } from '../../../src/etcd/server/access/account-changes.ts';
import { ALARM_TAG } from '../../../src/etcd/server/access/alarm-table.ts';
import { encodeBackupRecord } from '../../../src/etcd/server/formats/backup-record.ts';
import {
  ANONYMOUS_CALLER,
  commandWithCaller,
  encodeCallerHeader,
} from '../../../src/etcd/server/formats/caller-header.ts';
import { fromJson } from '../../../src/etcd/server/gateway/from-json.ts';
import { ServerMachine } from '../../../src/etcd/server/member/machine.ts';
import {
  encodeMemberCommand,
  MEMBER_TAG,
  MemberTable,
} from '../../../src/etcd/server/member/members.ts';
import type { Dice } from '../../support/dice.ts';
import { NODES, type Subject } from './subject.ts';

const NAMES = ['root', 'app'];
const LEASES = [1n, 2n, 3n];
const members = new WeakMap<ServerMachine, MemberTable>();

type Request = readonly [tag: number, message: string, fields: object];

function accountRequest(dice: Dice, key: string): Request {
  const name = dice.pick(NAMES);
  const user = { name, hashedPassword: btoa(`hash ${dice.between(1, 9)}`) };
  const all: Record<keyof typeof ACCOUNT_CHANGES, readonly [message: string, fields: object]> = {
    authEnable: ['AuthEnableRequest', {}],
    authDisable: ['AuthDisableRequest', {}],
    userAdd: ['AuthUserAddRequest', user],
    userDelete: ['AuthUserDeleteRequest', { name }],
    userChangePassword: ['AuthUserChangePasswordRequest', user],
    userGrantRole: ['AuthUserGrantRoleRequest', { user: name, role: name }],
    userRevokeRole: ['AuthUserRevokeRoleRequest', { name, role: name }],
    roleAdd: ['AuthRoleAddRequest', { name }],
    roleDelete: ['AuthRoleDeleteRequest', { role: name }],
    roleGrantPermission: ['AuthRoleGrantPermissionRequest', { name, perm: { permType: 2, key } }],
    roleRevokePermission: ['AuthRoleRevokePermissionRequest', { role: name, key }],
    // Any bytes are a secret.
    tokenSecret: ['AuthRoleAddRequest', { name }],
  };
  const usual = [
    'userAdd',
    'roleAdd',
    'userGrantRole',
    'roleGrantPermission',
    'authEnable',
  ] as const;
  const verb = dice.pick(dice.chance(0.7) ? usual : (Object.keys(all) as (keyof typeof all)[]));
  return [ACCOUNT_CHANGES[verb].tag, ...all[verb]];
}

function clientCommand(dice: Dice, { kv }: ServerMachine): Uint8Array {
  const key = btoa(dice.pick(['a', 'b', 'c']));
  const ID = String(dice.pick(LEASES));
  const put = { key, value: key, prevKv: true, lease: dice.chance(0.4) ? ID : '0' };
  const revision = Math.max(1, kv.store.revision - dice.between(0, 6));
  const alarm = { action: dice.pick([1, 2, 2, 2]), memberID: '1', alarm: 1 };
  const request = dice.pick<Request>([
    [CommandTag.PUT, 'PutRequest', put],
    [CommandTag.DELETE_RANGE, 'DeleteRangeRequest', { key, prevKv: true }],
    [
      CommandTag.TXN,
      'TxnRequest',
      { success: [{ requestRange: { key, revision } }, { requestPut: put }] },
    ],
    [CommandTag.COMPACT, 'CompactionRequest', { revision }],
    [CommandTag.LEASE_GRANT, 'LeaseGrantRequest', { ID, TTL: dice.between(2, 5) }],
    [CommandTag.LEASE_REVOKE, 'LeaseRevokeRequest', { ID }],
    [ALARM_TAG, 'AlarmRequest', alarm],
  ]);
  const [tag, message, fields] = dice.chance(0.4) ? accountRequest(dice, key) : request;
  const caller = encodeCallerHeader({ ...ANONYMOUS_CALLER, user: dice.pick(['root', ...NAMES]) });
  return commandWithCaller(caller, tag, fromJson(message, JSON.stringify(fields)));
}

export const SERVER_SUBJECT: Subject<ServerMachine> = {
  name: 'a server',
  // The server's own codec takes only the results of the few commands that it puts into sessions.
  replies: {
    encode: result => Uint8Array.of(Object.keys(result ?? {}).length),
    decode: bytes => bytes,
  },
  async create() {
    const table = new MemberTable([], 'http');
    const machine = new ServerMachine(new KvMachine(new MemoryBackend()), member =>
      table.set(member),
    );
    members.set(machine, table);
    return machine;
  },
  command(dice, machine, { index }) {
    if (dice.chance(0.75)) return clientCommand(dice, machine);
    const id = dice.pick(NODES);
    const last = { member: id, time: index, revision: 1 };
    const sequence = machine.backupRecord.sequence + dice.between(0, 1);
    const wide = dice.chance(0.5) && { wideIds: true as const };
    return dice.pick([
      encodeClock(100 * index),
      encodeRenewal([dice.pick(LEASES)]),
      encodeExpiry(dice.pick(LEASES)),
      encodeMemberCommand({ id, name: `m${index}`, peerUrls: [], clientUrls: [], ...wide }),
      concatBytes([
        Uint8Array.of(MEMBER_TAG),
        encodeBackupRecord({ sequence, claimedBy: id, last }),
      ]),
    ]);
  },
  tables: {
    Store: ({ kv }) => kv.store.revision,
    LeaseTable: ({ kv }) => LEASES.map(id => kv.store.leases.get(id)),
    Accounts: ({ gate: { accounts } }) => [
      accounts.settings,
      NAMES.map(name => [accounts.user(name), accounts.role(name)]),
    ],
    AlarmTable: ({ gate }) => gate.alarms.all,
    BackupRecord: ({ backupRecord }) => backupRecord,
    MemberTable: machine => {
      const table = members.get(machine)!;
      return [table.hasWideIds, NODES.map(id => table.get(id))];
    },
  },
};
