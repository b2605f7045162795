// `kontiki member scale-down`: removes all members but the named ones, before their processes are stopped.

import { buildCommand } from '@stricli/core';
import {
  nextStep,
  type PlannedMember,
  type Step,
  surplus,
} from '../../core/members/scale-down-plan.ts';
import type { Member } from '../../etcd/api/cluster.ts';
import type { EtcdClient } from '../../etcd/client/client.ts';
import { ClientError } from '../../etcd/client/client-error.ts';
import { Status } from '../../etcd/grpc/status.ts';
import { keepMembers } from '../console/admin.ts';
import { asksConsole, checkNoUrlFlags, type UrlFlags, urlFlags } from '../console/connection.ts';
import { connect } from '../terminal/connect.ts';
import type { CliContext } from '../terminal/context.ts';
import { ExitCode } from '../terminal/exit-codes.ts';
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
import { fetchStatus, viewCluster } from './cluster-view.ts';

const SCHEMA = 'kontiki.scale-down/1';
/** Leadership may keep returning to a member that is to leave. */
const TRANSFERS_MAX = 5;

interface ScaleDownFlags extends ClientFlags, UrlFlags {
  readonly keep: readonly string[];
}

interface Seen extends PlannedMember {
  readonly id: bigint;
  readonly address: string | null;
}

async function scaleDown(this: CliContext, { keep, ...flags }: ScaleDownFlags): Promise<void> {
  if (asksConsole(flags)) return keepMembers(this, flags, keep);
  await runClientCommand(this, flags, async session => {
    checkNoUrlFlags(flags);
    const members = await currentMembers(session, keep);
    const removed = members === null ? [] : await removeOthers(session, members, keep);
    if (session.format === 'json') session.printJson({ schema: SCHEMA, kept: keep, removed });
    else if (session.format === 'plain') session.print('OK\n');
    else {
      const what =
        removed.length === 0 ? 'no member had to be removed' : `removed ${listed(removed)}`;
      session.print(`${session.style.green('OK')}  ${what}\n`);
    }
    return ExitCode.OK;
  });
}

/** Null if the cluster has no leader and no member to remove: a rollout may be what repairs it. */
async function currentMembers(session: Session, keep: readonly string[]): Promise<Member[] | null> {
  try {
    const list = await request(session, { kind: 'read' }, settings =>
      session.client.members.list(settings),
    );
    return list.members;
  } catch (error) {
    if (!(error instanceof CliError)) throw error;
    const view = await viewCluster(session);
    if ('asked' in view || surplus(view.members, keep).length > 0) throw error;
    if (view.members.some(({ id, status }) => status?.leader === id)) throw error;
    session.warn('The cluster has no leader. It has no member to remove, so nothing was changed.');
    return null;
  }
}

/** Resolves to the names of the removed members. */
async function removeOthers(
  session: Session,
  first: readonly Member[],
  keep: readonly string[],
): Promise<string[]> {
  const removed: string[] = [];
  let members = first;
  let transfers = 0;
  for (let isDeclared = false; ; isDeclared = true) {
    const seen = await look(session, members, surplus(members, keep).length > 0);
    const step = nextStep(seen, keep);
    if (step.kind === 'unknownNames' || step.kind === 'noQuorum')
      throw refusal(session, step, removed);
    if (step.kind === 'done') {
      if (!isDeclared) await declare(session, session.client, keep);
      return removed;
    }
    // The given endpoints may be those of members that leave.
    await using leader = connect([leaderAddress(session, seen)], session.timeoutMs, session);
    if (!isDeclared) await declare(session, leader, keep);
    const { id, name } = step.member;
    if (step.kind === 'transfer') {
      if (++transfers > TRANSFERS_MAX)
        throw unavailable(session, 'Leadership does not stay with a kept member.');
      await request(session, write(session), settings =>
        leader.members.transferLeadership(id, settings),
      );
    } else {
      ({ members } = await request(session, write(session), settings =>
        leader.members.remove(id, settings),
      ));
      removed.push(name || id.toString(16));
    }
  }
}

/** @param asksAll If false, no member is asked for its status. */
function look(session: Session, members: readonly Member[], asksAll: boolean): Promise<Seen[]> {
  const see = async (member: Member): Promise<Seen> => {
    const { id, name, isLearner } = member;
    const view = asksAll ? await fetchStatus(session, member, undefined, session.timeoutMs) : null;
    const leader = view?.status?.leader ?? 0n;
    return {
      id,
      name,
      isLearner,
      address: view?.address ?? null,
      isUp: leader !== 0n,
      isLeader: leader === id,
    };
  };
  return Promise.all(members.map(see));
}

function leaderAddress(session: Session, seen: readonly Seen[]): string {
  const address = seen.find(({ isLeader }) => isLeader)?.address ?? null;
  if (address !== null) return address;
  throw unavailable(
    session,
    'The leader does not answer at its advertised client URL, or there is none.',
  );
}

/** etcd does not know the call, and adds no member by itself. */
async function declare(
  session: Session,
  client: EtcdClient,
  keep: readonly string[],
): Promise<void> {
  await request(session, write(session), settings =>
    client.members.declare(keep, settings).catch(error => {
      if (!(error instanceof ClientError) || error.code !== Status.UNIMPLEMENTED) throw error;
    }),
  );
}

function write({ endpointsFlag }: Session) {
  const check = `kontiki member list${endpointsFlag}`;
  return { kind: 'write', check, isIdempotent: true } as const;
}

function refusal(
  session: Session,
  step: Step<Seen> & { kind: 'unknownNames' | 'noQuorum' },
  removed: readonly string[],
): CliError {
  const done =
    removed.length === 0 ? 'Nothing was changed.' : `Removed so far: ${listed(removed)}.`;
  if (step.kind === 'unknownNames') {
    return new CliError({
      headline: `--keep names ${listed(step.names)}, but the cluster has no such member. ${done}`,
      details: [['next', [`kontiki member list${session.endpointsFlag}     shows all`]]],
      exitCode: ExitCode.NOT_FOUND,
    });
  }
  const why = step.voters === 0 ? 'none of them votes' : `no answer from ${listed(step.down)}`;
  return unavailable(session, `The kept members would have no quorum: ${why}. ${done}`);
}

function unavailable({ endpointsFlag }: Session, headline: string): CliError {
  const next = [
    `kontiki status${endpointsFlag}     shows which members are up`,
    'then repeat this command',
  ];
  return new CliError({ headline, details: [['next', next]], exitCode: ExitCode.UNAVAILABLE });
}

function listed(names: readonly string[]): string {
  return names.map(printable).join(', ');
}

function parseNames(text: string): readonly string[] {
  const names = text.split(',').map(name => name.trim());
  if (names.includes('')) throw new Error('expected member names with commas between');
  return [...new Set(names)];
}

export const scaleDownCommand = buildCommand<ScaleDownFlags, [], CliContext>({
  func: scaleDown,
  parameters: {
    flags: {
      keep: {
        kind: 'parsed',
        parse: parseNames,
        placeholder: 'name,...',
        brief: 'The members that stay',
      },
      ...clientFlags,
      ...urlFlags,
    },
    aliases: clientAliases,
  },
  docs: { brief: 'Remove all members but the named ones, before they are stopped' },
});
