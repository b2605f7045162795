// The text output of `kontiki backup list`.

import { asLines } from '../terminal/result.ts';
import { formatTable, printable } from '../terminal/table.ts';
import { formatBytes } from '../terminal/values.ts';
import type { BackupFormat } from './formats.ts';
import type { ListedBackup, Listing } from './listing.ts';

const UNKNOWN = '?';

export function backupsTable({ backups, restore }: Listing, format: BackupFormat): string {
  const titles = ['FILE', 'TIME', 'CLUSTER', 'PREDECESSOR', format.positionTitle, 'SIZE', 'STATE'];
  return formatTable(
    titles,
    backups.map(backup => cells(backup, restore.file, formatBytes)),
  );
}

export function plainBackups({ backups, restore }: Listing): string {
  return asLines(backups.map(backup => cells(backup, restore.file, String).join('\t')));
}

function cells(
  backup: ListedBackup,
  chosen: string | null,
  size: (bytes: number) => string,
): string[] {
  const { file, time, cluster, predecessors, position, bytes } = backup;
  const state = [
    backup.state,
    file === chosen && 'chosen',
    backup.isRehearsal && 'rehearsal',
    !backup.isCandidate && 'ignored',
  ];
  return [
    printable(file),
    time?.replace(/T(.*)\..*/, ' $1 UTC') ?? UNKNOWN,
    backup.history ?? cluster ?? UNKNOWN,
    predecessors === null ? UNKNOWN : (predecessors[0]?.cluster ?? 'none'),
    String(position ?? UNKNOWN),
    bytes === null ? UNKNOWN : size(bytes),
    state.filter(Boolean).join(','),
  ];
}

/** The problems of files, and the forecast of a restore. */
export function summary(
  { backups, restore, present }: Listing,
  { memberFlags }: BackupFormat,
): string {
  const outcome = {
    restores: `restore ${restore.file}`,
    waits: 'wait',
    startsEmpty: 'find no backup to restore',
  };
  const lines = [
    ...backups.flatMap(({ file, problem }) => (problem === null ? [] : `✗ ${file}: ${problem}`)),
    ...(present === null ? [] : [`The present cluster is ${present}`]),
    `If all members start empty, they ${outcome[restore.outcome]}`,
    ...restore.notes.map(note => `  ${note}`),
  ];
  if (restore.isAssumed)
    lines.push(
      `  assumed members: ${restore.members.join(', ')}`,
      `  for other members, give ${memberFlags}`,
    );
  return asLines(lines.map(printable));
}
