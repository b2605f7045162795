// `kontiki upgrade`: how far the members are on their way to a new release, and the last step of it.

import { buildCommand } from '@stricli/core';
import type { UpgradeResponse } from '../../api/store.ts';
import type { CliContext } from '../terminal/context.ts';
import { ExitCode } from '../terminal/exit-codes.ts';
import { flag } from '../terminal/flags.ts';
import {
  type ClientFlags,
  clientAliases,
  clientFlags,
  request,
  runClientCommand,
  type Session,
} from '../terminal/session.ts';
import { printable } from '../terminal/table.ts';

const SCHEMA = 'kontiki.upgrade/1';

interface UpgradeFlags extends ClientFlags {
  readonly finish: boolean;
}

async function upgrade(this: CliContext, { finish, ...flags }: UpgradeFlags): Promise<void> {
  await runClientCommand(this, flags, async session => {
    const kind = finish
      ? ({ kind: 'write', check: `kontiki upgrade${session.endpointsFlag}` } as const)
      : ({ kind: 'read' } as const);
    const state = await request(session, kind, settings =>
      session.client.upgrade({ finish, ...settings }),
    );
    tell(session, state);
    return ExitCode.OK;
  });
}

function tell(session: Session, { formats, newest, behind }: UpgradeResponse): void {
  const isFinished = formats >= newest;
  if (session.format === 'json') {
    return session.printJson({ schema: SCHEMA, isFinished, formats, newest, behind });
  }
  if (session.format === 'plain') return session.print(`${isFinished ? 'finished' : 'open'}\n`);
  session.print(`${describe(isFinished, behind, session.endpointsFlag)}\n`);
}

function describe(isFinished: boolean, behind: readonly string[], endpoints: string): string {
  if (isFinished) return 'The cluster uses all that this release brings.';
  if (behind.length > 0) {
    const names = behind.map(printable).join(', ');
    return `The upgrade is under way: ${names} run an older release, or are out of reach.`;
  }
  return (
    'All members run this release, and the upgrade is not finished.\n' +
    `  next   kontiki upgrade --finish${endpoints}     uses what is new; there is no way back then`
  );
}

export const upgradeCommand = buildCommand<UpgradeFlags, [], CliContext>({
  func: upgrade,
  parameters: {
    flags: {
      ...clientFlags,
      finish: flag('Use what is new in this release: no member can go back to the one before'),
    },
    aliases: clientAliases,
  },
  docs: { brief: 'Show how far an upgrade is, and finish it' },
});
