// The server's wording and advice in the report of a recovery's possible data loss.

import { adviceText, type PlainAdvice } from '../../../core/base/advice/advice.ts';
import { lossReport } from '../../../core/replica/loss-report.ts';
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
  const words = {
    effects: REVISIONS,
    backups: '--backup-dir',
    restoreInstead: () => adviceText(IF_BACKUP_IS_NEWER),
  };
  return [...outvotedLines(loss), lossReport(loss, words)].join('\n');
}

function outvotedLines({ outvotedAt }: NamedLoss): string[] {
  if (outvotedAt === undefined) return [];
  return [
    `A majority has outvoted this member's store at revision ${outvotedAt}, so its keys may be wrong.`,
    `${adviceText(IF_OUTVOTED)}.`,
  ];
}
