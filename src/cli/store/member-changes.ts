// `kontiki member add | promote | update | remove` and `kontiki transfer-leader`.

import { buildCommand } from '@stricli/core';
import { shellWord } from '../../core/base/shell-word.ts';
import type { Member } from '../../etcd/api/cluster.ts';
import type { EtcdClient } from '../../etcd/client/client.ts';
import { moveApplication, removeMember } from '../console/admin.ts';
import { asksConsole, checkNoUrlFlags, type UrlFlags, urlFlags } from '../console/connection.ts';
import { connect } from '../terminal/connect.ts';
import type { CliContext } from '../terminal/context.ts';
import { ExitCode } from '../terminal/exit-codes.ts';
import { flag } from '../terminal/flags.ts';
import { CliError, usageError } from '../terminal/report.ts';
import {
  type ClientFlags,
  clientAliases,
  clientFlags,
  request,
  runClientCommand,
  type Session,
} from '../terminal/session.ts';
import { printable } from '../terminal/table.ts';
import { closest } from '../terminal/values.ts';
import { viewCluster } from './cluster-view.ts';

const SCHEMA = 'kontiki.members/1';

interface AddFlags extends ClientFlags {
  readonly learner: boolean;
}

interface RemoveFlags extends ClientFlags, UrlFlags {
  readonly force: boolean;
}

async function add(
  this: CliContext,
  { learner: isLearner, ...flags }: AddFlags,
  name: string,
  ...urls: string[]
): Promise<void> {
  await runClientCommand(this, flags, async session => {
    await refuseTaken(session, name);
    const { member, members } = await change(session, (client, settings) =>
      client.members.add(urls, { isLearner, ...settings }),
    );
    const others = members.filter(({ id, name: its }) => id !== member.id && its !== '');
    const cluster = [...others, { ...member, name }]
      .flatMap(one => one.peerUrls.map(url => `${one.name}=${url}`))
      .join(',');
    const id = member.id.toString(16);
    if (session.format === 'json') {
      session.printJson({ schema: SCHEMA, id, name, isLearner, initialCluster: cluster });
    } else if (session.format === 'plain') {
      session.print(`${id}\n`);
    } else {
      const as = isLearner ? 'a learner' : 'a member';
      session.print(`${session.style.green('OK')}  ${printable(name)} is ${as} now, id ${id}\n`);
      session.print(`Start it with an empty data directory:\n${startLine(name, urls, cluster)}`);
    }
    return ExitCode.OK;
  });
}

/** Refuses a name that is in use. Servers learn a member's name only when it starts, too late to reject a duplicate. */
async function refuseTaken(session: Session, name: string): Promise<void> {
  const { members } = await request(session, { kind: 'read' }, settings =>
    session.client.members.list(settings),
  );
  if (!members.some(member => member.name === name)) return;
  throw new CliError({
    headline: `A member named ${printable(name)} already exists. Nothing was changed.`,
    details: [['next', [`kontiki member list${session.endpointsFlag}     shows all names`]]],
    exitCode: ExitCode.CONFLICT,
  });
}

function startLine(name: string, urls: readonly string[], cluster: string): string {
  const peers = shellWord(urls.join(','));
  return [
    `  kontiki serve --name ${shellWord(name)} --initial-cluster-state existing \\`,
    `    --initial-cluster ${shellWord(cluster)} \\`,
    `    --listen-peer-urls ${peers} --initial-advertise-peer-urls ${peers} \\`,
    '    --data-dir DIR --listen-client-urls URL --advertise-client-urls URL',
    "Add the other members' flags for the peer secret, TLS, backups and quota.\n",
  ].join('\n');
}

async function promote(this: CliContext, flags: ClientFlags, who: string): Promise<void> {
  await runClientCommand(this, flags, async session => {
    const member = await find(session, who);
    await change(session, (client, settings) => client.members.promote(member.id, settings));
    return done(session, member, 'votes now');
  });
}

async function update(
  this: CliContext,
  flags: ClientFlags,
  who: string,
  ...urls: string[]
): Promise<void> {
  await runClientCommand(this, flags, async session => {
    const member = await find(session, who);
    await change(session, (client, settings) => client.members.update(member.id, urls, settings));
    return done(session, member, `is found at ${urls.join(', ')} now`);
  });
}

async function remove(this: CliContext, flags: RemoveFlags, who: string): Promise<void> {
  if (asksConsole(flags)) return removeMember(this, flags, who);
  await runClientCommand(this, flags, async session => {
    checkNoUrlFlags(flags);
    if (flags.force)
      throw usageError('--force needs --url. A server has --strict-reconfig-check=false instead.');
    const member = await find(session, who);
    await change(session, (client, settings) => client.members.remove(member.id, settings));
    return done(session, member, 'is removed, and will shut down');
  });
}

async function transferLeader(
  this: CliContext,
  flags: ClientFlags & UrlFlags,
  who: string,
): Promise<void> {
  if (asksConsole(flags)) return moveApplication(this, flags, who);
  await runClientCommand(this, flags, async session => {
    checkNoUrlFlags(flags);
    const member = await find(session, who);
    const leader = await findLeader(session);
    if (leader.id === member.id) return done(session, member, 'leads already');
    // Only the leader can transfer leadership, and it may not be among the endpoints.
    await using client = connect([leader.address], session.timeoutMs, session);
    await request(session, write(session), settings =>
      client.members.transferLeadership(member.id, settings),
    );
    return done(session, member, 'leads now');
  });
}

async function findLeader(session: Session): Promise<{ id: bigint; address: string }> {
  const view = await viewCluster(session);
  const members = 'members' in view ? view.members : [];
  const leader = members.find(({ id, status }) => status?.leader === id);
  if (leader?.address != null) return { id: leader.id, address: leader.address };
  throw new CliError({
    headline: 'The leader does not answer, or there is none. Nothing was changed.',
    details: [['next', [`kontiki status${session.endpointsFlag}     shows which members are up`]]],
    exitCode: ExitCode.UNAVAILABLE,
  });
}

function write({ endpointsFlag }: Session) {
  return { kind: 'write', check: `kontiki member list${endpointsFlag}` } as const;
}

function change<T>(
  session: Session,
  call: (client: EtcdClient, settings: { readonly deadlineMs: number }) => Promise<T>,
): Promise<T> {
  return request(session, write(session), settings => call(session.client, settings));
}

/** Finds a member by id or name. */
async function find(session: Session, who: string): Promise<Member> {
  const { members } = await request(session, { kind: 'read' }, settings =>
    session.client.members.list(settings),
  );
  const byId = members.filter(({ id }) => id.toString(16) === who.toLowerCase().replace(/^0x/, ''));
  const found = byId.length > 0 ? byId : members.filter(({ name }) => name === who);
  if (found.length === 1) return found[0]!;
  const unstarted = members.filter(({ name }) => name === '');
  if (found.length === 0 && unstarted.length > 0) throw notStarted(session, who, unstarted);
  const names = members.map(({ name }) => name).filter(name => name !== '');
  const [near] = closest(who, names);
  const hint = near === undefined ? '' : ` Did you mean ${printable(near)}?`;
  const several = `${found.length} members are called ${printable(who)}: use the id.`;
  throw new CliError({
    headline: found.length > 1 ? several : `There is no member ${printable(who)}.${hint}`,
    details: [['next', [`kontiki member list${session.endpointsFlag}     shows all`]]],
    exitCode: found.length > 1 ? ExitCode.USAGE : ExitCode.NOT_FOUND,
  });
}

/** The cluster learns a member's name only when that member starts. */
function notStarted(session: Session, who: string, unstarted: readonly Member[]): CliError {
  const added = unstarted.map(
    ({ id, peerUrls }) => `${id.toString(16)}  ${printable(peerUrls.join(','))}`,
  );
  const next = [
    'start the added member, and repeat this command when it is ready',
    'or give its id in place of the name; a learner can be promoted only after it has started',
    `kontiki member list${session.endpointsFlag}     shows all`,
  ];
  return new CliError({
    headline: `There is no member ${printable(who)} yet. An added member has not started, and has no name until it does.`,
    details: [
      ['added', added],
      ['next', next],
    ],
    exitCode: ExitCode.NOT_FOUND,
  });
}

function done(session: Session, { id, name }: Member, what: string): ExitCode {
  if (session.format === 'json') session.printJson({ schema: SCHEMA, id: id.toString(16), name });
  else if (session.format === 'plain') session.print('OK\n');
  else
    session.print(`${session.style.green('OK')}  ${printable(name || id.toString(16))} ${what}\n`);
  return ExitCode.OK;
}

const member = { parse: String, brief: 'Member name or id', placeholder: 'member' } as const;
const peerUrls = { parse: String, brief: 'Peer URL of the member', placeholder: 'peer-url' };
const shared = { flags: clientFlags, aliases: clientAliases } as const;
const memberOnly = { ...shared, positional: { kind: 'tuple', parameters: [member] } } as const;

export const changeRoutes = {
  add: buildCommand<AddFlags, [string, ...string[]], CliContext>({
    func: add,
    parameters: {
      flags: {
        ...clientFlags,
        learner: flag(
          'Add it as a learner, which replicates the log but does not vote until promoted',
        ),
      },
      aliases: clientAliases,
      positional: {
        kind: 'array',
        parameter: {
          parse: String,
          brief: 'The member name, then its peer URLs',
          placeholder: 'name',
        },
        minimum: 2,
      },
    },
    docs: { brief: 'Add a member, and print how to start it' },
  }),
  promote: buildCommand<ClientFlags, [string], CliContext>({
    func: promote,
    parameters: memberOnly,
    docs: { brief: 'Promote a learner to a voter' },
  }),
  update: buildCommand<ClientFlags, [string, ...string[]], CliContext>({
    func: update,
    parameters: {
      ...shared,
      positional: {
        kind: 'array',
        parameter: { ...peerUrls, brief: 'The member, then its new peer URLs' },
        minimum: 2,
      },
    },
    docs: { brief: 'Change the peer URLs of a member' },
  }),
  remove: buildCommand<RemoveFlags, [string], CliContext>({
    func: remove,
    parameters: {
      ...memberOnly,
      flags: {
        ...clientFlags,
        ...urlFlags,
        force: flag('With --url: remove it even if the others then have no quorum'),
      },
    },
    docs: { brief: 'Remove a member' },
  }),
};

export const transferCommand = buildCommand<ClientFlags & UrlFlags, [string], CliContext>({
  func: transferLeader,
  parameters: { ...memberOnly, flags: { ...clientFlags, ...urlFlags } },
  docs: {
    brief: 'Transfer leadership to another member',
    fullDescription:
      'With --url of any node of kontiki run, it moves the application to that member, and waits until it serves\nthere. Requests are held meanwhile.',
  },
});
