// Predicts an automatic restore, with the decision that the members themselves use.

import type { Wording } from '../../core/base/advice/wording.ts';
import type { Voter } from '../../core/members/lineage.ts';
import {
  type BackupChoice,
  chooseBackup,
  type DeclaredCluster,
  type LocationContent,
} from '../../core/members/start/choose-backup.ts';
import { describeBackup, explainRestoreWait } from '../../core/replica/members/restore-texts.ts';

export interface Forecast {
  readonly outcome: 'restores' | 'waits' | 'startsEmpty';
  /** The chosen backup. The members wait if it is damaged. */
  readonly file: string | null;
  readonly members: readonly string[];
  /** Whether the members were taken from a backup, because the flags name none. */
  readonly isAssumed: boolean;
  readonly notes: readonly string[];
}

export function forecast(
  content: LocationContent,
  given: Partial<DeclaredCluster>,
  words: Wording,
): Forecast {
  const assumed = content.backups
    .flatMap(({ lineage }) => lineage ?? [])
    .filter(({ cluster, isRehearsal }) => !isRehearsal && !given.ignoredClusters?.includes(cluster))
    .findLast(({ token }) => given.token === undefined || token === given.token);
  const declared = { token: assumed?.token ?? 0, members: assumed?.voters ?? [], ...given };
  const choice = chooseBackup(content, declared);
  return {
    outcome: OUTCOMES[choice.kind],
    file: choice.kind === 'chosen' ? choice.id : null,
    members: declared.members.map(describeVoter),
    isAssumed: given.members === undefined && assumed !== undefined,
    notes: [...notesOn(choice, words)],
  };
}

const OUTCOMES = { chosen: 'restores', undecided: 'waits', none: 'startsEmpty' } as const;

function* notesOn(choice: BackupChoice, words: Wording): Generator<string> {
  if (choice.restoredBefore?.length)
    yield `--restore-from has no effect, because that backup was restored before. To restore it again, add --backup-ignore-clusters=${choice.restoredBefore.map(words.clusterName).join()}`;
  if (choice.kind === 'chosen' && choice.passedOver !== undefined)
    yield `a backup with a later date is not restored: ${describeBackup(choice.passedOver)}`;
  if (choice.kind === 'undecided')
    yield explainRestoreWait({ code: 'backupUndecided', ...choice }, words).text;
  if (choice.kind === 'chosen' && choice.undeclared.length > 0)
    yield `they first ask the backup's other voters, and may wait for them: ${choice.undeclared.map(describeVoter).join(', ')}`;
}

export function describeVoter({ name, address }: Voter): string {
  return `${name} at ${address}`;
}
