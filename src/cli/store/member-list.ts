// `kontiki member list`: lists the members and their URLs.

import { buildCommand, buildRouteMap } from '@stricli/core';
import type { Member } from '../../etcd/api/cluster.ts';
import { listMembers } from '../console/admin.ts';
import { asksConsole, checkNoUrlFlags, type UrlFlags, urlFlags } from '../console/connection.ts';
import type { CliContext } from '../terminal/context.ts';
import { ExitCode } from '../terminal/exit-codes.ts';
import {
  type ClientFlags,
  clientAliases,
  clientFlags,
  request,
  runClientCommand,
} from '../terminal/session.ts';
import { formatTable, printable } from '../terminal/table.ts';
import { changeRoutes } from './member-changes.ts';
import { scaleDownCommand } from './scale-down.ts';

async function memberList(this: CliContext, flags: ClientFlags & UrlFlags): Promise<void> {
  if (asksConsole(flags)) return listMembers(this, flags);
  await runClientCommand(this, flags, async session => {
    checkNoUrlFlags(flags);
    const { header, members } = await request(session, { kind: 'read' }, settings =>
      session.client.members.list(settings),
    );
    switch (session.format) {
      case 'json':
        session.printJson({
          schema: 'kontiki.members/1',
          clusterId: (header?.clusterId ?? 0n).toString(16),
          members: members.map(member => ({ ...member, id: member.id.toString(16) })),
        });
        break;
      case 'plain':
        session.print(plainMembers(members));
        break;
      case 'table':
        session.print(membersTable(members));
    }
    return ExitCode.OK;
  });
}

function cells({ id, name, peerUrls, clientUrls, isLearner }: Member): string[] {
  return [
    id.toString(16),
    name === '' ? 'unstarted' : 'started',
    name,
    peerUrls.join(','),
    clientUrls.join(','),
    String(isLearner),
  ].map(printable);
}

/** Prints the same fields as `etcdctl member list`, which scripts parse. */
export function plainMembers(members: readonly Member[]): string {
  return members.map(member => `${cells(member).join(', ')}\n`).join('');
}

export function membersTable(members: readonly Member[]): string {
  const titles = ['ID', 'STATUS', 'NAME', 'PEER URLS', 'CLIENT URLS', 'LEARNER'];
  return formatTable(titles, members.map(cells));
}

const listCommand = buildCommand<ClientFlags & UrlFlags, [], CliContext>({
  func: memberList,
  parameters: { flags: { ...clientFlags, ...urlFlags }, aliases: clientAliases },
  docs: { brief: 'List the members of the cluster' },
});

export const memberRoutes = buildRouteMap({
  routes: { list: listCommand, ...changeRoutes, 'scale-down': scaleDownCommand },
  aliases: { ls: 'list' },
  docs: { brief: 'List and change the members of the cluster' },
});
