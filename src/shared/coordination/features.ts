/** Whether the cluster's format allows a feature, so that every member understands it. members/features.ts describes them. */
export type Supports = (
  feature:
    | 'batchedRenewals'
    | 'jobRuns'
    | 'extendedSchedules'
    | 'combinedRunCommands'
    | 'lateRunEnds',
) => boolean;
