// `kontiki alarm list | disarm`.

import { buildCommand, buildRouteMap } from '@stricli/core';
import type { Alarm } from '../../etcd/client/alarms.ts';
import type { CliContext } from '../terminal/context.ts';
import type { ExitCode } from '../terminal/exit-codes.ts';
import { asLines, printResult } from '../terminal/result.ts';
import {
  type ClientFlags,
  clientAliases,
  clientFlags,
  request,
  runClientCommand,
  type Session,
} from '../terminal/session.ts';
import { formatTable } from '../terminal/table.ts';

const SCHEMA = 'kontiki.alarms/1';

function list(this: CliContext, flags: ClientFlags): Promise<void> {
  return runClientCommand(this, flags, async session =>
    printAlarms(session, await activeAlarms(session)),
  );
}

function disarm(this: CliContext, flags: ClientFlags): Promise<void> {
  return runClientCommand(this, flags, async session => {
    const alarms = await activeAlarms(session);
    const check = `kontiki alarm list${session.endpointsFlag}`;
    for (const alarm of alarms) {
      await request(session, { kind: 'write', check, isIdempotent: true }, settings =>
        session.client.disarm(alarm, settings),
      );
    }
    const note = `${session.style.green('OK')}  disarmed. An alarm whose cause remains is raised again\n`;
    return printAlarms(session, alarms, note);
  });
}

function activeAlarms(session: Session): Promise<Alarm[]> {
  return request(session, { kind: 'read' }, settings => session.client.alarms(settings));
}

/** The plain lines are those of etcdctl, with decimal ids. */
function printAlarms(session: Session, found: readonly Alarm[], note = ''): ExitCode {
  const alarms = found.map(({ memberId, type }) => ({ memberId: memberId.toString(16), type }));
  const rows = alarms.map(({ memberId, type }) => [memberId, type]);
  return printResult(session, {
    json: { schema: SCHEMA, alarms },
    plain: asLines(found.map(({ memberId, type }) => `memberID:${memberId} alarm:${type}`)),
    table:
      rows.length === 0 ? 'No alarm is active.\n' : formatTable(['MEMBER', 'ALARM'], rows) + note,
  });
}

const parameters = { flags: clientFlags, aliases: clientAliases };

export const alarmRoutes = buildRouteMap({
  routes: {
    list: buildCommand<ClientFlags, [], CliContext>({
      func: list,
      parameters,
      docs: { brief: 'List the active alarms' },
    }),
    disarm: buildCommand<ClientFlags, [], CliContext>({
      func: disarm,
      parameters,
      docs: { brief: 'Clear all alarms, and list those that were active' },
    }),
  },
  docs: { brief: 'List and clear the alarms NOSPACE and CORRUPT' },
});
