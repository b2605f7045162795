// The advice in errors about a data directory. Some of these errors are stored as text, so the server finds their advice
// again from the error (etcd/advice/failure-advice.ts).

import type { Advice, PlainAdvice } from './advice.ts';

export const DAMAGED_ADVICE: readonly PlainAdvice[] = [
  { when: 'majorityHealthy', action: 'repairOrReplace' },
  { when: 'noIntactMajority', action: 'salvage' },
];

export const NOT_REPAIRED_ADVICE: readonly PlainAdvice[] = [
  { when: 'majorityIntact', action: 'startOthersFirst' },
  { when: 'noIntactMajority', action: 'salvage' },
];

export const DIVERGED_ADVICE: readonly Advice[] = [
  { when: 'keepLeadersHistory', action: 'moveDivergedData' },
  { when: 'keepThisHistory', action: 'recoverFromThis' },
];

export const LOST_WRITES_ADVICE: readonly PlainAdvice[] = [{ action: 'removeAndAdd' }];

export const MIXED_HISTORIES_ADVICE: readonly PlainAdvice[] = [{ action: 'removeState' }];

export const REMOVED_ADVICE: readonly Advice[] = [{ action: 'returnAfterRemoval' }];

export const OTHER_CLUSTER_ADVICE: readonly PlainAdvice[] = [
  { when: 'otherHasReplacedThis', action: 'rejoinEmpty' },
];
