// Describes the application for the verdict, `kontiki status` and the console.

import type { LocalProblem } from '../../../core/base/member-status.ts';
import type { NodeId } from '../../../core/engine/raft/types.ts';
import type { ApplicationFacts } from '../../../shared/health/application.ts';
import { localProblem } from '../../../shared/health/problems.ts';
import { misplacedMembers } from '../decisions/folder-paths.ts';
import { failuresOf, type Roster } from '../decisions/roster.ts';
import {
  ableMembers,
  awaitedMembers,
  firstData,
  type SuccessionFacts,
  unfitMembers,
} from '../decisions/succession.ts';
import type { ApplicationData } from './site.ts';

const FLAG_STEPS = {
  file: 'The cluster replicates one file. Restart the nodes that have --dir with --file-only.',
  folder: 'The cluster replicates a folder. Restart the nodes that have --file-only with --dir.',
};

type NameOf = (id: NodeId) => string;

/**
 * The application's status, from the roster.
 * @param epoch The token of the election's holder.
 */
export function statusOf(
  facts: SuccessionFacts,
  epoch: number,
  nameOf: NameOf,
  file: ApplicationData,
): ApplicationFacts {
  const { serving, release, failure, launchers } = facts.roster;
  const active = serving?.epoch === epoch ? nameOf(serving.node) : null;
  const waitsFor = active === null ? waitOf(facts, nameOf, file) : null;
  const able = ableMembers(facts);
  const limit = able.length < facts.members.length && {
    runsOn: able,
    ...(unfitMembers(facts).length > 0 && {
      runsOnStep: FLAG_STEPS[facts.isFolder ? 'folder' : 'file'],
    }),
  };
  const history = { lastFailure: failure, failures: failuresOf(facts.roster) };
  return {
    active,
    release,
    waitsFor,
    holder: facts.queue[0] ?? null,
    launchers,
    ...limit,
    ...history,
  };
}

function waitOf(facts: SuccessionFacts, nameOf: NameOf, { path, folder }: ApplicationData): string {
  const { roster, members, hasData, queue } = facts;
  if (members.length === 0) return 'This node has not joined its cluster yet.';
  if (queue[0] !== undefined) return `It is starting or stopping on ${nameOf(queue[0])}.`;
  const awaited = awaitedMembers(facts);
  if (awaited.length > 0) return waitForRelease(roster, awaited, nameOf);
  const first = hasData ? null : firstData(roster, members);
  if (first === null || !('nodes' in first)) return 'The nodes wait before their next attempt.';
  const names = first.nodes.map(nameOf).join(', ');
  if (first.kind === 'unheard')
    return `A new cluster must hear from every member whether it has data. Start ${names}, or read the log there.`;
  if (first.kind === 'misplaced')
    return `The members of a new cluster must have the same path for --dir on all machines, because an application may store it: ${pathsText(roster, first.nodes, nameOf)}. Stop the nodes that differ, move their DIR and DIR.kontiki to that path, and start them with it.`;
  if (first.kind === 'different')
    return `The cluster is new, and ${names} have different files at ${path}. Move all but the right one away.`;
  return `The cluster has no data, but the folder ${folder} of ${names} is from a cluster that had some. Give the nodes their data directories or their backups (--backup). To begin again, move that folder away on each of them, leave data at ${path} on at most one, and restart them.`;
}

function pathsText({ launchers }: Roster, ids: readonly NodeId[], nameOf: NameOf): string {
  return ids.map(id => `${nameOf(id)} has ${launchers[id]?.place?.path}`).join(', ');
}

function waitForRelease({ release, launchers }: Roster, ids: NodeId[], nameOf: NameOf): string {
  const names = ids.map(nameOf).join(' or ');
  const steps = ids.every(id => launchers[id]?.hasFailed)
    ? `It has failed on ${names}. Deploy a corrected release, or restart ${names} with the previous one. If that node is lost,`
    : `Start ${names}, or restart another node with that release. To go back,`;
  return `The release ${JSON.stringify(release)} has served last, and may have migrated the database. ${steps} deploy the previous code with a new --release.`;
}

export function problemsOf(
  facts: SuccessionFacts,
  nameOf: NameOf,
  file: ApplicationData,
): LocalProblem[] {
  const { launchers } = facts.roster;
  const own = launchers[facts.self];
  const reason = failuresOf(facts.roster).find(one => one.release === own?.release)?.reason;
  const found = file.foundFiles();
  const others = facts.members.filter(id => {
    const its = launchers[id]?.ignored;
    return its !== undefined && own?.ignored?.some(one => !its.includes(one));
  });
  // Only the leader makes backups, and the leadership follows the application.
  const lacking = facts.members.filter(id => launchers[id]?.hasBackups === false);
  const misplaced = misplacedMembers(facts.roster, facts.members);
  return [
    ...localProblem(
      'BACKUP_FAILING',
      lacking.length > 0 &&
        facts.members.some(id => launchers[id]?.hasBackups) &&
        `nothing is backed up while ${lacking.map(nameOf).join(' or ')} is active. Give all nodes the same KONTIKI_BACKUP`,
    ),
    ...localProblem(
      'RELEASE_FAILED',
      own?.hasFailed &&
        `Its release is ${JSON.stringify(own.release)}${reason ? `: ${reason}` : ''}.`,
    ),
    ...localProblem(
      'DISK_NEARLY_FULL',
      file.lacksRoom && `The application can't start on this node: ${file.lacksRoom}.`,
      'degraded',
    ),
    ...localProblem(
      'ROLLOUT_UNFINISHED',
      others.length > 0 &&
        facts.roster.serving?.node === facts.self &&
        `${nameOf(facts.self)} is active, and ignores paths that ${others.map(nameOf).join(' and ')} would replicate. Give all nodes the same --ignore.`,
    ),
    ...localProblem('FILE_SET_ASIDE', found.length > 0 && `${found.join(', ')}.`),
    ...localProblem(
      'FOLDER_PATHS_DIFFER',
      misplaced.length > 0 &&
        facts.roster.serving?.node === facts.self &&
        `${pathsText(facts.roster, misplaced, nameOf)}.`,
    ),
    ...(file.problems?.all ?? []),
    ...(file.lastingProblems?.all ?? []),
  ];
}
