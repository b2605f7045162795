// `kontiki defrag`: shrinks the database files of members, one member at a time.

import { buildCommand } from '@stricli/core';
import type { Member } from '../../etcd/api/cluster.ts';
import type { CliContext } from '../terminal/context.ts';
import { ExitCode } from '../terminal/exit-codes.ts';
import { flag } from '../terminal/flags.ts';
import { CliError, formatReport } from '../terminal/report.ts';
import {
  type ClientFlags,
  clientAliases,
  clientFlags,
  request,
  runClientCommand,
  Session,
} from '../terminal/session.ts';
import { printable } from '../terminal/table.ts';
import { formatBytes } from '../terminal/values.ts';

const SCHEMA = 'kontiki.defrag/1';

interface DefragFlags extends ClientFlags {
  readonly cluster: boolean;
}

interface Sizes {
  readonly bytesBefore: number;
  readonly bytesAfter: number;
}

type MemberResult = { readonly endpoint: string } & (Sizes | { readonly error: string });

function defrag(this: CliContext, flags: DefragFlags): Promise<void> {
  return runClientCommand(this, flags, async session => {
    const endpoints = flags.cluster ? await memberEndpoints(session) : session.client.endpoints;
    const members: MemberResult[] = [];
    for (const endpoint of endpoints) {
      const result = await defragment(this, { ...flags, endpoints: [endpoint] }).then(
        sizes => reportSuccess(session, endpoint, sizes),
        error => reportFailure(session, endpoint, error),
      );
      members.push(result);
    }
    if (session.format === 'json') session.printJson({ schema: SCHEMA, members });
    return members.some(member => 'error' in member) ? ExitCode.FAILED : ExitCode.OK;
  });
}

async function memberEndpoints(session: Session): Promise<string[]> {
  const { members } = await request(session, { kind: 'read' }, settings =>
    session.client.members.list({ linearizable: false, ...settings }),
  );
  const scheme = session.client.endpoints[0]!.startsWith('https:') ? 'https:' : 'http:';
  // A member that has never started has no URL and no database.
  const urlOf = ({ clientUrls }: Member) =>
    clientUrls.find(url => url.startsWith(scheme)) ?? clientUrls.slice(0, 1);
  return members.flatMap(urlOf);
}

async function defragment(context: CliContext, flags: ClientFlags): Promise<Sizes> {
  const session = new Session(context, flags);
  await using client = session.client;
  const size = async () =>
    (await request(session, { kind: 'read' }, settings => client.status(settings))).dbSize;
  const bytesBefore = await size();
  const check = `kontiki status${session.endpointsFlag}`;
  await request(session, { kind: 'write', check, isIdempotent: true, isSlow: true }, settings =>
    client.defragment(settings),
  );
  return { bytesBefore, bytesAfter: await size() };
}

function reportSuccess(session: Session, endpoint: string, sizes: Sizes): MemberResult {
  const change = `from ${formatBytes(sizes.bytesBefore)} to ${formatBytes(sizes.bytesAfter)}`;
  if (session.format !== 'json')
    session.print(`${session.style.green('OK')}  ${printable(endpoint)} defragmented ${change}\n`);
  return { endpoint, ...sizes };
}

function reportFailure(session: Session, endpoint: string, error: unknown): MemberResult {
  if (!(error instanceof CliError)) throw error;
  const headline = `Defragmenting ${printable(endpoint)} failed. ${error.message}`;
  session.warn(formatReport({ ...error.report, headline }).trimEnd());
  return { endpoint, error: error.message };
}

export const defragCommand = buildCommand<DefragFlags, [], CliContext>({
  func: defrag,
  parameters: {
    flags: {
      ...clientFlags,
      cluster: flag('Defragment all members, at their advertised client URLs'),
    },
    aliases: clientAliases,
  },
  docs: {
    brief: 'Return the free space in database files to the file system',
    fullDescription:
      'Defragments the member at each endpoint, one after the other. The members keep serving. Without --timeout,\neach has ten minutes. If a member fails, the command continues with the next, and exits with 1.',
  },
});
