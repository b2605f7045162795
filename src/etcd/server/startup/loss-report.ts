// Describes the possible data loss of a recovery, for `kontiki recover` and for the log of a server that recovers at
// startup.

import { adviceText, type PlainAdvice } from '../../../core/base/advice/advice.ts';
import { escapeControls } from '../../../core/base/escape.ts';
import type { Salvage } from '../../../core/replica/lost-quorum.ts';
import type { NamedLoss } from './recover.ts';

const IF_OUTVOTED: readonly PlainAdvice[] = [{ action: 'preferOtherMember' }];
const IF_BACKUP_IS_NEWER: readonly PlainAdvice[] = [
  { when: 'restoreInstead', action: 'restoreAtStart' },
];

const REVISIONS =
  'The revision would move ahead and the history would be compacted, so that no revision is used twice and watchers read again.';

/** The advice in describeLoss(). */
export function adviceOnLoss({ outvotedAt, newerBackup }: NamedLoss): PlainAdvice[] {
  return [
    ...(outvotedAt === undefined ? [] : IF_OUTVOTED),
    ...(newerBackup === undefined ? [] : IF_BACKUP_IS_NEWER),
  ];
}

export function describeLoss(loss: NamedLoss): string {
  const { salvage, others, nameOf } = loss;
  const voters = others.map(other => escapeControls(`  ${nameOf(other.id)}: ${stateOf(other)}`));
  return [
    ...outvotedLines(loss),
    ...(salvage === undefined ? intactLines(loss) : salvageLines(loss, salvage)),
    ...(salvage?.isComplete === false
      ? uncertainVoterLines(voters)
      : [others.length === 0 ? 'This member is the only voter.' : 'The other voters:', ...voters]),
    ...backupLines(loss),
    '',
  ].join('\n');
}

function outvotedLines({ outvotedAt }: NamedLoss): string[] {
  if (outvotedAt === undefined) return [];
  return [
    `A majority has outvoted this member's store at revision ${outvotedAt}, so its keys may be wrong.`,
    `${adviceText(IF_OUTVOTED)}.`,
  ];
}

function backupLines({ newerBackup, unrelatedBackups = [], hasReadBackups }: NamedLoss): string[] {
  const lines: string[] = [];
  if (newerBackup !== undefined)
    lines.push(
      `The backup ${newerBackup} may have writes that this data lacks. ${adviceText(IF_BACKUP_IS_NEWER)}.`,
    );
  for (const id of unrelatedBackups)
    lines.push(
      `The backup ${id} is of another cluster that may have run at these addresses. This data may lack that cluster's writes.`,
    );
  if (lines.length > 0) return lines.map(line => escapeControls(line));
  return hasReadBackups
    ? ['No backup in --backup-dir is newer than this data.']
    : ['A backup may be newer than this data: give a readable --backup-dir to compare.'];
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
    REVISIONS,
  ];
}

function salvageLines(loss: NamedLoss, salvage: Salvage): string[] {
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
  lines.push(REVISIONS);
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
