// `kontiki upgrade`: shows the progress of a rolling upgrade, and finishes it.

import { buildCommand } from '@stricli/core';
import { WIRE_VERSION } from '../../core/engine/wire/message.ts';
import type { UpgradeResponse } from '../../etcd/api/store.ts';
import type { CliContext } from '../terminal/context.ts';
import { ExitCode } from '../terminal/exit-codes.ts';
import { flag } from '../terminal/flags.ts';
import { CliError } from '../terminal/report.ts';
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
    if (state.newest >= WIRE_VERSION) {
      printUpgrade(session, state);
      return ExitCode.OK;
    }
    // A member of an older release reports on the upgrade to its own release.
    const name = await nameOf(session, state.header!.memberId);
    if (finish)
      throw new CliError({
        headline: `The upgrade is not finished: ${printable(name)} runs an older release than this command.`,
        details: [['next', ['start all members with this release, and repeat the command']]],
        exitCode: ExitCode.FAILED,
      });
    printUpgrade(session, { ...state, newest: WIRE_VERSION, behind: [name, ...state.behind] });
    return ExitCode.OK;
  });
}

async function nameOf(session: Session, memberId: bigint): Promise<string> {
  const { members } = await request(session, { kind: 'read' }, settings =>
    session.client.members.list({ linearizable: false, ...settings }),
  );
  return members.find(({ id }) => id === memberId)?.name ?? memberId.toString(16);
}

function printUpgrade(session: Session, { formats, newest, behind }: UpgradeResponse): void {
  const isFinished = formats >= newest;
  if (session.format === 'json') {
    return session.printJson({ schema: SCHEMA, isFinished, formats, newest, behind });
  }
  if (session.format === 'plain') return session.print(`${isFinished ? 'finished' : 'open'}\n`);
  session.print(`${describe(isFinished, behind, session.endpointsFlag)}\n`);
}

function describe(isFinished: boolean, behind: readonly string[], endpoints: string): string {
  if (isFinished) return 'The upgrade is finished: the cluster uses all features of this release.';
  if (behind.length > 0) {
    const names = behind.map(printable).join(', ');
    return `The upgrade is in progress: ${names} run an older release, or are unreachable.`;
  }
  return (
    'All members run this release, and the upgrade is not finished.\n' +
    `  next   kontiki upgrade --finish${endpoints}     enables the new features; rollback is then impossible`
  );
}

export const upgradeCommand = buildCommand<UpgradeFlags, [], CliContext>({
  func: upgrade,
  parameters: {
    flags: {
      ...clientFlags,
      finish: flag('Enable the new features of this release; members can no longer be rolled back'),
    },
    aliases: clientAliases,
  },
  docs: { brief: 'Show the progress of a rolling upgrade, or finish it' },
});
