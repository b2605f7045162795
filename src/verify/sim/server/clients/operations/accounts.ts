// The administration of users, roles and passwords. The user root is never changed.

import { utf8Of } from '../../../../../core/base/utf8.ts';
import { type Permission, PermissionType } from '../../../../../etcd/api/auth-roles.ts';
import { emptyRangeRequest } from '../../../../../etcd/api/kv-codec.ts';
import { type Call, calls } from '../../../../../etcd/client/rpc/calls.ts';
import { isHashOf } from '../../../host/member-host.ts';
import type { Caller } from '../caller.ts';
import { type AccountsModel, grantOf } from '../model/accounts.ts';
import { type Requirement, ROOT_ONLY } from '../model/permissions.ts';
import { drawKey, drawPut, drawRange, prefixRange, USERS } from './keys.ts';
import { streamedRange } from './reads.ts';
import { put } from './writes.ts';

/** Makes a call whose response the users and roles must agree with at some time during the call. */
async function ask<Q, A>(
  caller: Caller,
  method: Call<Q, A>,
  request: Q,
  agrees: (accounts: AccountsModel, response: A) => unknown,
  requirement: Requirement = ROOT_ONLY,
): Promise<void> {
  const { response, oracle } = await caller.ask(method, request, requirement);
  if (response !== null)
    oracle.checkSomeState(
      'answer',
      ({ accounts }) => Boolean(agrees(accounts, response)),
      'the response does not fit the users and roles',
    );
}

function newPassword(
  { context, number }: Caller,
  name: string,
): { name: string; password: string; hashedPassword: string } {
  const password = `password ${number}`;
  context.passwords.push(password);
  return { name, password, hashedPassword: '' };
}

function grantRole(caller: Caller, user: string, role: string): Promise<void> {
  return ask(caller, calls.userGrantRole, { user, role }, ({ users }) =>
    users.get(user)?.roles.includes(role),
  );
}

function grantPermission(caller: Caller, name: string, perm: Permission): Promise<void> {
  return ask(caller, calls.roleGrantPermission, { name, perm }, accounts =>
    hasGrant(accounts, name, perm),
  );
}

function hasGrant({ roles }: AccountsModel, role: string, permission: Permission): boolean {
  const wanted = JSON.stringify(grantOf(permission));
  return roles.get(role)?.some(grant => JSON.stringify(grant) === wanted) ?? false;
}

function ownPrefix(name: string): Permission {
  return { ...prefixRange(`/${name}/`), permType: PermissionType.READWRITE };
}

/** Whether the user has a role of the same name that may read and write the user's prefix. */
export function isProvisioned(accounts: AccountsModel, name: string): boolean {
  return (
    accounts.users.get(name)?.roles.includes(name) === true &&
    hasGrant(accounts, name, ownPrefix(name))
  );
}

export async function provision(caller: Caller, name: string): Promise<void> {
  caller.actAs('root');
  await ask(caller, calls.userAdd, { ...newPassword(caller, name), options: null }, ({ users }) =>
    users.has(name),
  );
  await ask(caller, calls.roleAdd, { name }, ({ roles }) => roles.has(name));
  await grantPermission(caller, name, ownPrefix(name));
  await grantRole(caller, name, name);
}

export function changeAccounts(caller: Caller): Promise<void> {
  const { random } = caller;
  const name = random.pick(USERS);
  const other = random.pick(USERS);
  const role = random.pick([name, name, other]);
  const perm = {
    ...random.pick([ownPrefix(role), drawRange(caller, other)]),
    permType: random.below(3),
  };
  const changePassword = (): Promise<void> => {
    const request = newPassword(caller, name);
    return ask(caller, calls.userChangePassword, request, ({ users }) =>
      isHashOf(request.password, users.get(name)?.hash ?? ''),
    );
  };
  return random.pick([
    changePassword,
    changePassword,
    () => grantRole(caller, name, other),
    () => grantPermission(caller, name, perm),
    () => grantPermission(caller, other, perm),
    () =>
      ask(
        caller,
        calls.roleRevokePermission,
        { role, ...perm },
        accounts => !hasGrant(accounts, role, perm),
      ),
    () =>
      ask(
        caller,
        calls.userRevokeRole,
        { name, role },
        ({ users }) => !users.get(name)?.roles.includes(role),
      ),
    () => ask(caller, calls.userDelete, { name }, ({ users }) => !users.has(name)),
    () => ask(caller, calls.roleDelete, { role }, ({ roles }) => !roles.has(role)),
    () =>
      ask(
        caller,
        calls.userAdd,
        { ...newPassword(caller, 'certified'), options: { noPassword: true } },
        ({ users }) => users.get('certified')?.hash === null,
      ),
  ])();
}

/** Takes the role of a slow client away for a moment, while its operation is in progress. */
export async function revokeDuring(
  caller: Caller,
  operation: (caller: Caller) => Promise<unknown>,
): Promise<void> {
  const { context, random } = caller;
  const name = caller.user ?? '';
  const admin = caller.fork();
  if (!USERS.includes(name)) return;
  admin.actAs('root');
  // A stream needs a valid token from the start.
  await caller.ask(calls.userGet, { name }, null);
  caller.isSlow = true;
  const revoke = async (): Promise<void> => {
    await context.sleep(random.between(20, 600));
    await admin.ask(calls.userRevokeRole, { name, role: name }, ROOT_ONLY);
    await put(admin, {
      ...drawPut(admin, drawKey(admin, name)),
      value: utf8Of(`secret ${admin.number}`),
    });
    await context.sleep(4000);
    await grantRole(admin, name, name);
  };
  await Promise.all([
    streamedRange(caller, { ...emptyRangeRequest(), ...ownPrefix(name) }),
    context.sleep(20).then(() => operation(caller)),
    revoke(),
  ]);
}

export function readAccounts(caller: Caller): Promise<void> {
  const name = caller.random.pick(USERS);
  const namesOf = (map: ReadonlyMap<string, unknown>): string => [...map.keys()].sort().join();
  const hasRole: Requirement = ({ accounts }, user) =>
    accounts.users.get(user)?.roles.includes(name) ?? false;
  return caller.random.pick([
    () =>
      ask(caller, calls.userList, {}, ({ users }, seen) => namesOf(users) === seen.users.join()),
    () =>
      ask(caller, calls.roleList, {}, ({ roles }, seen) => namesOf(roles) === seen.roles.join()),
    () =>
      ask(
        caller,
        calls.userGet,
        { name },
        ({ users }, seen) => users.get(name)?.roles.join() === seen.roles.join(),
        (_, user) => user === name,
      ),
    () =>
      ask(
        caller,
        calls.roleGet,
        { role: name },
        (accounts, { perm }) =>
          accounts.roles.get(name)?.length === perm.length &&
          perm.every(one => hasGrant(accounts, name, one)),
        hasRole,
      ),
  ])();
}

/** Signs in with a recent password of any user, which is mostly wrong. */
export function signInWithOldPassword(caller: Caller): Promise<boolean> {
  const { random, context } = caller;
  return caller.signIn(
    random.pick([...USERS, 'root', 'certified']),
    random.pick(['', ...context.passwords.slice(-6)]),
  );
}

/** Checks that a member with a root password neither turns authentication off nor reports it as off. */
export async function checkAuthStaysOn(caller: Caller): Promise<void> {
  if (caller.endpoint.member.config.rootPasswordFile === null) return;
  const disabled = await caller.ask(calls.authDisable, {}, ROOT_ONLY);
  disabled.oracle.check('access', disabled.response === null, 'authentication was turned off');
  const { response, oracle } = await caller.ask(calls.authStatus, {}, null);
  oracle.check('access', response?.enabled !== false, 'authentication is reported as off');
}
