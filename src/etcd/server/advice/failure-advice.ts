// The advice for a server that has failed to start, or had to stop. A node stops after a failed write, because it must
// not continue with state that its disk may not have.

import {
  type Advice,
  adviceIn,
  adviceText,
  type PlainAdvice,
} from '../../../core/base/advice/advice.ts';
import {
  DIVERGED_ADVICE,
  LOST_WRITES_ADVICE,
  MIXED_HISTORIES_ADVICE,
  OTHER_CLUSTER_ADVICE,
  REMOVED_ADVICE,
} from '../../../core/base/advice/stored-data.ts';
import { DisplacedFile } from '../../../core/base/displaced-file.ts';
import { causesOf, type ErrorCode, KontikiError } from '../../../core/base/errors.ts';
import {
  diskProblemOf,
  isRemoval,
  LostLogError,
  MixedHistoriesError,
  NotRepairedError,
} from '../../../core/engine/driver/errors.ts';
import { OUTVOTED_ADVICE, OutvotedError } from '../corruption/quarantine.ts';

/** Whether the server failed while it started, or while it ran. */
export type Phase = 'start' | 'run';

const SALVAGE: PlainAdvice = { when: 'noIntactMajority', action: 'salvageLastCopy' };

/** The two ways out of damaged data, as in docs/operate/recovery.md. */
const REPAIR_OR_SALVAGE: readonly PlainAdvice[] = [
  { when: 'majorityHealthy', action: 'autoRepair' },
  SALVAGE,
];

const NEXT: Partial<Record<ErrorCode, readonly PlainAdvice[]>> = {
  STORAGE_FULL: [
    { action: 'freeSpace' },
    { when: 'othersHealthy', action: 'deleteSetAside' },
    { action: 'restart' },
    { when: 'ownDataFillsDisk', action: 'useReserve' },
  ],
  STORAGE_FAILED: [{ action: 'checkSystemLog' }, { action: 'restart' }],
  STORAGE_CORRUPT: [
    { when: 'copiedWhileRunning', action: 'copyAgain' },
    { action: 'checkDisk' },
    ...REPAIR_OR_SALVAGE,
  ],
  STORAGE_DENIED: [{ action: 'fixPermissions' }],
  STORAGE_LOCKED: [{ action: 'stopLockHolder' }],
  STORAGE_MISMATCH: [
    { action: 'checkIdentityFlags' },
    { when: 'onlyCopyLacksLog', action: 'salvageLastCopy' },
  ],
  STORAGE_LOST: [
    { action: 'lookForOldCopy' },
    { when: 'noOldCopy', action: 'replaceDisk' },
    ...REPAIR_OR_SALVAGE,
  ],
  TWO_LEADERS: [{ action: 'replaceDoubleVoter' }],
  HISTORY_DIVERGED: [{ action: 'copyBothSides' }],
  STORAGE_VERSION: [{ action: 'useNewerRelease' }],
  TRANSPORT_FAILED: [{ action: 'checkPeerPort' }],
  MACHINE_FAILED: [{ action: 'reportBug' }],
  INTERNAL: [{ action: 'reportBug' }],
};

/** All advice in the report of a server that exits: that of the error's message, and the steps below it. */
export function failureAdvice(error: Error, phase: Phase): readonly Advice[] {
  if (!(error instanceof KontikiError)) return adviceIn(error);
  return [...adviceInMessage(error), ...nextSteps(error, phase)];
}

/** The steps that the report lists below the error's message. */
export function nextSteps(error: KontikiError, phase: Phase): readonly PlainAdvice[] {
  const causes = causesOf(error);
  // The next start replaces a database in which a read has found damage.
  if (phase === 'run' && causes.some(cause => diskProblemOf(cause) === 'damaged'))
    return [{ action: 'checkDisk' }, { action: 'restartToRebuild' }];
  // The error already explains how a removed or outvoted member rejoins.
  if (isRemoval(error) || error instanceof OutvotedError) return [];
  if (hasMixedHistories(error)) return [{ action: 'locateState' }];
  if (error instanceof NotRepairedError)
    return [{ when: 'majorityIntact', action: 'startOthersFirst' }, SALVAGE];
  if (causes.some(cause => cause instanceof LostLogError)) return REPAIR_OR_SALVAGE;
  // A failing disk reports I/O errors, so a missing file means that something deleted it.
  const isMissing = causes.some(
    cause => cause instanceof DisplacedFile || ('code' in cause && cause.code === 'ENOENT'),
  );
  if (error.code === 'STORAGE_FAILED' && isMissing)
    return [{ action: 'findFileRemover' }, ...REPAIR_OR_SALVAGE];
  return NEXT[error.code] ?? [];
}

/** Leaves out the advice on damaged data, which nextSteps() repeats with the server's flags. */
function adviceInMessage(error: KontikiError): readonly Advice[] {
  if (isRemoval(error)) return REMOVED_ADVICE;
  if (hasMixedHistories(error)) return MIXED_HISTORIES_ADVICE;
  if (error.code === 'HISTORY_DIVERGED') return DIVERGED_ADVICE;
  // The data-loss marker and the error of a failed repair pass on only the text of this advice.
  const quoted = [LOST_WRITES_ADVICE, OUTVOTED_ADVICE, OTHER_CLUSTER_ADVICE];
  return quoted.filter(one => error.text.includes(adviceText(one))).flat();
}

function hasMixedHistories(error: KontikiError): boolean {
  return causesOf(error).some(cause => cause instanceof MixedHistoriesError);
}
