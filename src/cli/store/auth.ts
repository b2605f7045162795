// `kontiki auth enable`: creates the user root and turns authentication on. Deployment tools run it again and again.

import { buildCommand, buildRouteMap } from '@stricli/core';
import { etcdErrors } from '../../api/errors.ts';
import { ClientError } from '../../client/client-error.ts';
import type { CallSettings } from '../../client/rpc/caller.ts';
import type { CliContext } from '../terminal/context.ts';
import { ExitCode } from '../terminal/exit-codes.ts';
import { usageError } from '../terminal/report.ts';
import {
  type ClientFlags,
  clientAliases,
  clientFlags,
  request,
  runClientCommand,
  type Session,
} from '../terminal/session.ts';

const SCHEMA = 'kontiki.auth/1';
const ROOT = 'root';

async function enable(this: CliContext, flags: ClientFlags): Promise<void> {
  await runClientCommand(this, flags, async session => {
    const password = rootPassword(session);
    // The client signs in first, so this call fails if authentication is on with another password.
    const wasEnabled = await request(session, { kind: 'read' }, settings =>
      session.client.auth.isEnabled(settings),
    );
    if (!wasEnabled) await turnOn(session, password);
    if (session.format === 'json') session.printJson({ schema: SCHEMA, wasEnabled });
    else if (session.format === 'plain') session.print('OK\n');
    else {
      const state = wasEnabled ? 'was on already' : 'is on now';
      session.print(`${session.style.green('OK')}  authentication ${state}\n`);
    }
    return ExitCode.OK;
  });
}

function rootPassword({ auth }: Session): string {
  if (auth?.username === ROOT && auth.password !== '') return auth.password;
  throw usageError('This command needs the user root and a password that is not empty.', [
    'KONTIKI_PASSWORD=... kontiki auth enable --user root',
  ]);
}

/** Every step can be repeated, so a second run completes an interrupted one. */
async function turnOn(session: Session, password: string): Promise<void> {
  const { users, auth } = session.client;
  const check = `kontiki auth enable --user root${session.endpointsFlag}`;
  const write = (call: (settings: CallSettings) => Promise<void>) =>
    request(session, { kind: 'write', check, isIdempotent: true }, call);
  await write(settings =>
    users.add(ROOT, password, settings).catch(error => {
      if (!(error instanceof ClientError) || error.text !== etcdErrors.userExists.text) throw error;
      return users.setPassword(ROOT, password, settings);
    }),
  );
  await write(settings => users.grant(ROOT, ROOT, settings));
  await write(settings => auth.enable(settings));
}

export const authRoutes = buildRouteMap({
  routes: {
    enable: buildCommand<ClientFlags, [], CliContext>({
      func: enable,
      parameters: { flags: clientFlags, aliases: clientAliases },
      docs: {
        brief: 'Create the user root with the given password, and turn authentication on',
        fullDescription:
          'Creates the user root with the password that you sign in with, or sets that password, and turns\nauthentication on. If authentication is on already, only checks the password.',
      },
    }),
  },
  docs: { brief: 'Turn authentication on' },
});
