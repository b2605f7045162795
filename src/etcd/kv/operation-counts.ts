// Counters for metrics. They start at zero with the process and are no part of the replicated state.

export class OperationCounts {
  ranges = 0;
  puts = 0;
  deletes = 0;
  txns = 0;
  leasesGranted = 0;
  leasesRenewed = 0;
  /** Includes the expired ones, as in etcd. */
  leasesRevoked = 0;
  leasesExpired = 0;
  /** Keys created minus keys deleted, by commands that have ended. */
  keysGained = 0;
  /** Snapshots that replaced the content. `keysGained` does not cover them. */
  reloads = 0;
}
