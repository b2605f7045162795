// `kontiki role add | delete | get | list | grant-permission | revoke-permission`.

import { buildCommand, buildRouteMap } from '@stricli/core';
import type { Access } from '../../etcd/client/access.ts';
import type { CliContext } from '../terminal/context.ts';
import { argument, flag } from '../terminal/flags.ts';
import { usageError } from '../terminal/report.ts';
import { printDone, printResult } from '../terminal/result.ts';
import {
  type ClientFlags,
  clientAliases,
  clientFlags,
  request,
  runClientCommand,
} from '../terminal/session.ts';
import { printable } from '../terminal/table.ts';
import {
  describeRange,
  formatPermissions,
  isEmptyRange,
  jsonPermissions,
  jsonRange,
  parseRange,
  type RangeFlags,
} from './permissions.ts';
import { change, fetchRole, formatNames, roleArgument } from './requests.ts';

const SCHEMA = 'kontiki.roles/1';

type PermissionFlags = ClientFlags & RangeFlags;

function add(this: CliContext, flags: ClientFlags, role: string): Promise<void> {
  return runClientCommand(this, flags, async session => {
    await change(session, 'role', role, settings => session.client.roles.add(role, settings));
    return printDone(session, { schema: SCHEMA, role }, `role ${printable(role)} is added`);
  });
}

function remove(this: CliContext, flags: ClientFlags, role: string): Promise<void> {
  return runClientCommand(this, flags, async session => {
    await change(session, 'role', role, settings => session.client.roles.delete(role, settings));
    return printDone(session, { schema: SCHEMA, role }, `role ${printable(role)} is deleted`);
  });
}

function get(this: CliContext, flags: ClientFlags, role: string): Promise<void> {
  return runClientCommand(this, flags, async session => {
    const found = [await fetchRole(session, role)];
    const json = { schema: SCHEMA, role, permissions: jsonPermissions(found) };
    return printResult(session, { json, ...formatPermissions(found) });
  });
}

function list(this: CliContext, flags: ClientFlags): Promise<void> {
  return runClientCommand(this, flags, async session => {
    const roles = await request(session, { kind: 'read' }, settings =>
      session.client.roles.list(settings),
    );
    return printResult(session, {
      json: { schema: SCHEMA, roles },
      ...formatNames(roles, 'There are no roles.'),
    });
  });
}

function grant(
  this: CliContext,
  flags: PermissionFlags,
  role: string,
  access: Access,
  key: string,
  end?: string,
): Promise<void> {
  return runClientCommand(this, flags, async session => {
    const range = parseRange(flags, key, end);
    if (isEmptyRange(range)) throw usageError('The range is empty: END must sort after KEY.');
    await change(session, 'role', role, settings =>
      session.client.roles.grant(role, access, range, settings),
    );
    const text = `role ${printable(role)} has the permission ${access}: ${describeRange(range)}`;
    return printDone(session, { schema: SCHEMA, role, access, ...jsonRange(range) }, text);
  });
}

function revoke(
  this: CliContext,
  flags: PermissionFlags,
  role: string,
  key: string,
  end?: string,
): Promise<void> {
  return runClientCommand(this, flags, async session => {
    const range = parseRange(flags, key, end);
    await change(session, 'role', role, settings =>
      session.client.roles.revoke(role, range, settings),
    );
    const text = `role ${printable(role)} no longer has its permission: ${describeRange(range)}`;
    return printDone(session, { schema: SCHEMA, role, ...jsonRange(range) }, text);
  });
}

function parseAccess(text: string): Access {
  const access = text.toLowerCase();
  if (access === 'read' || access === 'write' || access === 'readwrite') return access;
  throw new Error('expected read, write or readwrite');
}

const common = { flags: clientFlags, aliases: clientAliases };
const withRole = { ...common, positional: { kind: 'tuple', parameters: [roleArgument] } } as const;
const accessArgument = argument(parseAccess, 'ACCESS', 'read, write or readwrite');
const rangeArguments = [
  argument(String, 'KEY', 'The key, or the first key of a range'),
  { ...argument(String, 'END', 'The first key after the range'), optional: true },
] as const;
const permissionFlags = {
  ...clientFlags,
  prefix: flag('All keys that start with KEY'),
  fromKey: flag('KEY and all keys that sort after it'),
};

export const roleRoutes = buildRouteMap({
  routes: {
    add: buildCommand<ClientFlags, [string], CliContext>({
      func: add,
      parameters: withRole,
      docs: { brief: 'Add a role without permissions' },
    }),
    delete: buildCommand<ClientFlags, [string], CliContext>({
      func: remove,
      parameters: withRole,
      docs: { brief: 'Delete a role, and take it from all users' },
    }),
    get: buildCommand<ClientFlags, [string], CliContext>({
      func: get,
      parameters: withRole,
      docs: { brief: "List a role's permissions" },
    }),
    list: buildCommand<ClientFlags, [], CliContext>({
      func: list,
      parameters: common,
      docs: { brief: 'List the roles' },
    }),
    'grant-permission': buildCommand<
      PermissionFlags,
      [string, Access, string, string | undefined],
      CliContext
    >({
      func: grant,
      parameters: {
        ...common,
        flags: permissionFlags,
        positional: {
          kind: 'tuple',
          parameters: [roleArgument, accessArgument, ...rangeArguments],
        },
      },
      docs: { brief: 'Let a role read or write a key or a range of keys' },
    }),
    'revoke-permission': buildCommand<
      PermissionFlags,
      [string, string, string | undefined],
      CliContext
    >({
      func: revoke,
      parameters: {
        ...common,
        flags: permissionFlags,
        positional: { kind: 'tuple', parameters: [roleArgument, ...rangeArguments] },
      },
      docs: { brief: 'Remove a permission; name its keys as they were granted' },
    }),
  },
  docs: { brief: 'Manage roles and their permissions' },
});
