// `kontiki user add | delete | get | list | passwd | grant-role | revoke-role`.

import { buildCommand, buildRouteMap } from '@stricli/core';
import type { CliContext } from '../terminal/context.ts';
import { argument, flag, option } from '../terminal/flags.ts';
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
import { nonEmpty, readPassword } from './new-password.ts';
import { formatPermissions, jsonPermissions, type Role } from './permissions.ts';
import { change, fetchRole, formatNames, roleArgument, userArgument } from './requests.ts';

const SCHEMA = 'kontiki.users/1';

interface PasswordFlags extends ClientFlags {
  readonly interactive: boolean;
}

interface AddFlags extends PasswordFlags {
  readonly newUserPassword?: string;
  readonly noPassword: boolean;
}

interface GetFlags extends ClientFlags {
  readonly detail: boolean;
}

function add(this: CliContext, flags: AddFlags, text: string): Promise<void> {
  return runClientCommand(this, flags, async session => {
    const [user, password] = await newUser(this, flags, text);
    await change(session, 'user', user, settings =>
      session.client.users.add(user, password, settings),
    );
    return printDone(session, { schema: SCHEMA, user }, `user ${printable(user)} is added`);
  });
}

/** As in etcdctl, a colon is part of the name if a flag decides the password. */
async function newUser(
  context: CliContext,
  { noPassword, newUserPassword, interactive }: AddFlags,
  text: string,
): Promise<[name: string, password: string | null]> {
  const isGiven = newUserPassword !== undefined;
  if (noPassword && isGiven) throw usageError('Give either --no-password or --new-user-password.');
  const [name, password] = noPassword || isGiven ? [text, newUserPassword] : text.split(/:(.*)/s);
  if (!name) throw usageError('The name is empty.');
  if (noPassword) return [name, null];
  return [
    name,
    password === undefined ? await readPassword(context, name, interactive) : nonEmpty(password),
  ];
}

function remove(this: CliContext, flags: ClientFlags, user: string): Promise<void> {
  return runClientCommand(this, flags, async session => {
    await change(session, 'user', user, settings => session.client.users.delete(user, settings));
    return printDone(session, { schema: SCHEMA, user }, `user ${printable(user)} is deleted`);
  });
}

function get(this: CliContext, flags: GetFlags, user: string): Promise<void> {
  return runClientCommand(this, flags, async session => {
    const roles = await request(session, { kind: 'read' }, settings =>
      session.client.users.roles(user, settings),
    );
    const json = { schema: SCHEMA, user, roles };
    if (!flags.detail)
      return printResult(session, { json, ...formatNames(roles, 'The user has no roles.') });
    const details: Role[] = [];
    for (const role of roles) details.push(await fetchRole(session, role));
    const permissions = jsonPermissions(details);
    return printResult(session, { json: { ...json, permissions }, ...formatPermissions(details) });
  });
}

function list(this: CliContext, flags: ClientFlags): Promise<void> {
  return runClientCommand(this, flags, async session => {
    const users = await request(session, { kind: 'read' }, settings =>
      session.client.users.list(settings),
    );
    return printResult(session, {
      json: { schema: SCHEMA, users },
      ...formatNames(users, 'There are no users.'),
    });
  });
}

function passwd(this: CliContext, flags: PasswordFlags, user: string): Promise<void> {
  return runClientCommand(this, flags, async session => {
    const password = await readPassword(this, user, flags.interactive);
    const check = 'a sign-in with the new password';
    await request(session, { kind: 'write', check, isIdempotent: true }, settings =>
      session.client.users.setPassword(user, password, settings),
    );
    return printDone(
      session,
      { schema: SCHEMA, user },
      `user ${printable(user)} has a new password`,
    );
  });
}

function grantRole(
  this: CliContext,
  flags: ClientFlags,
  user: string,
  role: string,
): Promise<void> {
  return runClientCommand(this, flags, async session => {
    await change(session, 'user', user, settings =>
      session.client.users.grant(user, role, settings),
    );
    const text = `user ${printable(user)} has the role ${printable(role)}`;
    return printDone(session, { schema: SCHEMA, user, role }, text);
  });
}

function revokeRole(
  this: CliContext,
  flags: ClientFlags,
  user: string,
  role: string,
): Promise<void> {
  return runClientCommand(this, flags, async session => {
    await change(session, 'user', user, settings =>
      session.client.users.revoke(user, role, settings),
    );
    const text = `user ${printable(user)} no longer has the role ${printable(role)}`;
    return printDone(session, { schema: SCHEMA, user, role }, text);
  });
}

const common = { flags: clientFlags, aliases: clientAliases };
const withUser = { ...common, positional: { kind: 'tuple', parameters: [userArgument] } } as const;
const withRole = {
  ...common,
  positional: { kind: 'tuple', parameters: [userArgument, roleArgument] },
} as const;
const passwordFlags = {
  ...clientFlags,
  interactive: {
    ...flag('On a terminal, ask for the password twice; =false asks once'),
    default: true,
  },
} as const;

export const userRoutes = buildRouteMap({
  routes: {
    add: buildCommand<AddFlags, [string], CliContext>({
      func: add,
      parameters: {
        ...common,
        positional: {
          kind: 'tuple',
          parameters: [argument(String, 'USER[:PASSWORD]', 'The new user')],
        },
        flags: {
          ...passwordFlags,
          newUserPassword: option(String, 'PASSWORD', 'The password; USER may then contain colons'),
          noPassword: flag('The user signs in only with a client certificate of that common name'),
        },
      },
      docs: {
        brief: 'Add a user; an omitted password is read from the terminal or standard input',
      },
    }),
    delete: buildCommand<ClientFlags, [string], CliContext>({
      func: remove,
      parameters: withUser,
      docs: { brief: 'Delete a user' },
    }),
    get: buildCommand<GetFlags, [string], CliContext>({
      func: get,
      parameters: {
        ...withUser,
        flags: { ...clientFlags, detail: flag('Show the permissions of each role') },
      },
      docs: { brief: "List a user's roles" },
    }),
    list: buildCommand<ClientFlags, [], CliContext>({
      func: list,
      parameters: common,
      docs: { brief: 'List the users' },
    }),
    passwd: buildCommand<PasswordFlags, [string], CliContext>({
      func: passwd,
      parameters: { ...withUser, flags: passwordFlags },
      docs: { brief: "Set a user's password from the terminal or standard input" },
    }),
    'grant-role': buildCommand<ClientFlags, [string, string], CliContext>({
      func: grantRole,
      parameters: withRole,
      docs: { brief: 'Give a role to a user' },
    }),
    'revoke-role': buildCommand<ClientFlags, [string, string], CliContext>({
      func: revokeRole,
      parameters: withRole,
      docs: { brief: 'Take a role from a user' },
    }),
  },
  docs: { brief: 'Manage users, their passwords and their roles' },
});
