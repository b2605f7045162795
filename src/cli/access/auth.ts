// `kontiki auth enable | disable | status`. Deployment tools run `enable` again and again.

import { buildCommand, buildRouteMap } from '@stricli/core';
import { etcdErrors } from '../../etcd/api/errors.ts';
import { ClientError } from '../../etcd/client/client-error.ts';
import type { CallSettings } from '../../etcd/client/rpc/caller.ts';
import type { CliContext } from '../terminal/context.ts';
import { type CliError, usageError } from '../terminal/report.ts';
import { printDone, printResult } from '../terminal/result.ts';
import {
  type ClientFlags,
  clientAliases,
  clientFlags,
  request,
  runClientCommand,
  type Session,
} from '../terminal/session.ts';
import { ROOT } from './requests.ts';

const SCHEMA = 'kontiki.auth/1';

function enable(this: CliContext, flags: ClientFlags): Promise<void> {
  return runClientCommand(this, flags, async session => {
    const { auth } = session;
    if (auth !== undefined && (auth.username !== ROOT || auth.password === '')) throw needsRoot();
    // The client signs in first, so this call fails if authentication is on with another password.
    const wasEnabled = await isEnabled(session);
    if (!wasEnabled) await turnOn(session);
    const state = wasEnabled ? 'was on already' : 'is on now';
    return printDone(session, { schema: SCHEMA, wasEnabled }, `authentication ${state}`);
  });
}

function disable(this: CliContext, flags: ClientFlags): Promise<void> {
  return runClientCommand(this, flags, async session => {
    const wasEnabled = await isEnabled(session);
    await write(session, settings => session.client.auth.disable(settings));
    const state = wasEnabled ? 'is off now: every client may read and write' : 'was off already';
    return printDone(session, { schema: SCHEMA, wasEnabled }, `authentication ${state}`);
  });
}

function status(this: CliContext, flags: ClientFlags): Promise<void> {
  return runClientCommand(this, flags, async session => {
    const isOn = await isEnabled(session);
    return printResult(session, {
      json: { schema: SCHEMA, isEnabled: isOn },
      plain: isOn ? 'enabled\n' : 'disabled\n',
      table: `Authentication is ${isOn ? 'on' : 'off'}.\n`,
    });
  });
}

function isEnabled(session: Session): Promise<boolean> {
  return request(session, { kind: 'read' }, settings => session.client.auth.isEnabled(settings));
}

function write(session: Session, call: (settings: CallSettings) => Promise<void>): Promise<void> {
  const check = `kontiki auth status${session.endpointsFlag}`;
  return request(session, { kind: 'write', check, isIdempotent: true }, call);
}

/** Every step can be repeated, so a second run completes an interrupted one. */
async function turnOn(session: Session): Promise<void> {
  const { users, auth } = session.client;
  if (session.auth === undefined) await requireRoot(session);
  else await setRoot(session, session.auth.password);
  await write(session, settings => users.grant(ROOT, ROOT, settings));
  await write(session, settings => auth.enable(settings));
}

async function requireRoot(session: Session): Promise<void> {
  const users = await request(session, { kind: 'read' }, settings =>
    session.client.users.list(settings),
  );
  if (!users.includes(ROOT)) throw needsRoot();
}

function setRoot(session: Session, password: string): Promise<void> {
  const { users } = session.client;
  return write(session, settings =>
    users.add(ROOT, password, settings).catch(error => {
      if (!(error instanceof ClientError) || error.text !== etcdErrors.userExists.text) throw error;
      return users.setPassword(ROOT, password, settings);
    }),
  );
}

function needsRoot(): CliError {
  return usageError('This command needs the user root and a password that is not empty.', [
    'KONTIKI_PASSWORD=... kontiki auth enable --user root',
  ]);
}

const parameters = { flags: clientFlags, aliases: clientAliases };

export const authRoutes = buildRouteMap({
  routes: {
    enable: buildCommand<ClientFlags, [], CliContext>({
      func: enable,
      parameters,
      docs: {
        brief: 'Turn authentication on; with --user root, create that user first',
        fullDescription:
          'With --user root, creates the user root with the password that you sign in with, or sets that password,\nand turns authentication on. If authentication is on already, only checks the password.\nWithout --user, the user root must exist.',
      },
    }),
    disable: buildCommand<ClientFlags, [], CliContext>({
      func: disable,
      parameters,
      docs: { brief: 'Turn authentication off; users and roles are kept' },
    }),
    status: buildCommand<ClientFlags, [], CliContext>({
      func: status,
      parameters,
      docs: { brief: 'Show whether authentication is on' },
    }),
  },
  docs: { brief: 'Turn authentication on or off, or show its state' },
});
