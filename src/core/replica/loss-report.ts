// Describes the possible data loss of a recovery, for `kontiki recover` and for the log of a member that recovers at its
// start.

import { escapeControls } from '../base/escape.ts';
import type { Loss, Salvage } from './lost-quorum.ts';

/** The possible data loss, with a lookup for member names. */
export interface NamedLoss extends Loss {
  nameOf(id: number): string;
  readonly hasReadBackups?: boolean;
}

/** The sentences that differ between the server and the library. */
export interface LossWording {
  /** The recovery's other effects. */
  readonly effects: string;
  /** The setting for the backup location. */
  readonly backups: string;
  restoreInstead(backup: string): string;
}

export function lossReport(loss: NamedLoss, words: LossWording): string {
  const { salvage, others, nameOf } = loss;
  const voters = others.map(other => escapeControls(`  ${nameOf(other.id)}: ${stateOf(other)}`));
  return [
    ...(salvage === undefined
      ? [...intactLines(loss), words.effects]
      : salvageLines(loss, salvage, words)),
    ...(salvage?.isComplete === false
      ? uncertainVoterLines(voters)
      : [others.length === 0 ? 'This member is the only voter.' : 'The other voters:', ...voters]),
    ...backupLines(loss, words),
    '',
  ].join('\n');
}

function backupLines(
  { newerBackup, unrelatedBackups = [], hasReadBackups }: NamedLoss,
  words: LossWording,
): string[] {
  const lines: string[] = [];
  if (newerBackup !== undefined)
    lines.push(
      `The backup ${newerBackup} may have writes that this data lacks. ${words.restoreInstead(newerBackup)}.`,
    );
  for (const id of unrelatedBackups)
    lines.push(
      `The backup ${id} is of another cluster that may have run at these addresses. This data may lack that cluster's writes.`,
    );
  if (lines.length > 0) return lines.map(line => escapeControls(line));
  return hasReadBackups
    ? [`No backup in ${words.backups} is newer than this data.`]
    : [`A backup may be newer than this data: give a readable ${words.backups} to compare.`];
}

function uncertainVoterLines(voters: readonly string[]): string[] {
  return [
    voters.length === 0 ? 'The intact data names no other member.' : 'The other known members:',
    ...voters,
    'This membership may be outdated, because lost entries may have added members. Make sure that no other member runs.',
  ];
}

function intactLines({ last, commitIndex }: NamedLoss): string[] {
  return [
    `The last entry here is ${last.index}, of term ${last.term}.`,
    'Acknowledged writes after it would be lost.',
    ...(commitIndex < last.index
      ? [`Entries after ${commitIndex} may never have been acknowledged, but would be committed.`]
      : []),
  ];
}

function salvageLines(loss: NamedLoss, salvage: Salvage, words: LossWording): string[] {
  const { last, commitIndex } = loss;
  const lines = [
    'This data directory is damaged:',
    ...salvage.damage.map(text => escapeControls(`  ${text}`)),
    `The recovery continues from ${sourceText(salvage, last.index)}.`,
    `The last entry here is ${last.index}, of term ${last.term}.`,
    lossText(salvage, last.index),
  ];
  if (loss.others.length > 0)
    lines.push('Writes that only the other voters have received would be lost.');
  if (commitIndex < last.index)
    lines.push(
      `Entries after ${commitIndex} may never have been acknowledged, but would be committed.`,
    );
  lines.push(words.effects);
  const kept = escapeControls(salvage.keptIn);
  return [...lines, `The old files would be kept in ${kept}, and under the same name in log/.`];
}

function sourceText({ source, sourceIndex }: Salvage, last: number): string {
  if (source === 'log') return `entries 1 to ${last} of the log`;
  const state = `the ${source} (up to entry ${sourceIndex})`;
  if (last === sourceIndex) return state;
  return `${state} and entries ${sourceIndex + 1} to ${last} of the log`;
}

function lossText({ isComplete, lastKnownIndex }: Salvage, last: number): string {
  if (isComplete) return 'No entry that this member has stored would be lost.';
  if (lastKnownIndex > last)
    return `Entries ${last + 1} to ${lastKnownIndex} would be lost, and any acknowledged writes after them.`;
  return 'Acknowledged writes after it would be lost. The damaged files do not show whether there were any.';
}

function stateOf({ hasData, standsAside, problem, runsAt }: NamedLoss['others'][number]): string {
  if (standsAside)
    return 'answers, has data, and is fenced because of another cluster (its log says why)';
  if (hasData) return 'answers, and has data that may be newer';
  if (runsAt === null) return problem ?? 'has no data';
  return `a process listens at ${runsAt}, and may be this member: ${problem}`;
}
