// The settings of one replica. Times are in ticks; the driver decides how long a tick is.

import type { NodeId } from './types.ts';

/** The settings of a Raft core. Optional settings default to their value in DEFAULTS. */
export interface RaftConfig {
  readonly id: NodeId;
  /** A follower campaigns after this many to twice as many ticks without a leader. */
  readonly electionTicks: number;
  readonly heartbeatTicks: number;
  /** @internal The longest interval of heartbeats that this node sends and accepts at rest (extensions/rest.ts). */
  readonly restTicks?: number;
  /** The length of a tick. Nodes exchange durations in milliseconds, because their ticks may differ. */
  readonly tickMs?: number;
  /** Uniform in [0, 1); drawn only for election timeouts. */
  readonly random: () => number;
  /** Enables PreVote (§9.6). Off only to reproduce the paper's figures as printed. */
  readonly preVote: boolean;
  /** A leader that hears no quorum for an election timeout steps down; followers that hear a
   * leader refuse votes (§4.2.3, §6.2). */
  readonly checkQuorum: boolean;
  /** A leader opens its term with an empty entry (§6.4). Off only for the paper's figures. */
  readonly noop: boolean;
  /** Reads without a round of heartbeats while the lease holds (§6.4.1). Needs checkQuorum. */
  readonly leaseReads: boolean;
  /** @internal The node may have run with `leaseReads` before this start, so a leader's lease may still rest on it. */
  readonly hadLeaseReads?: boolean;
  /** How much faster another clock may run than this one, in percent of the lease. */
  readonly leaseDriftPercent: number;
  /**
   * Piggybacks the commit index on the next append, or sends it at the next `tellCommit`, instead of sending it at
   * once. A follower with a caller waiting for that commit is still notified at once. Followers do not reply to an append
   * whose only news is the commit index.
   */
  readonly commitsTravelAlong?: boolean;
  /** The round of a read goes to the fastest quorum, and to the other followers only if it is open at the next tick. */
  readonly readsAskQuorum?: boolean;
  /**
   * A follower whose leader is reported `unreachable` campaigns soon after `electionTicks`, but never before, because
   * the leader's lease relies on that time. Needs preVote, which settles ties.
   */
  readonly hurriesWithoutLink?: boolean;
  readonly appendEntriesMax: number;
  readonly appendBytesMax: number;
  readonly inflightMessagesMax: number;
  readonly inflightBytesMax: number;
  /** Bytes of entries that a leader holds uncommitted before it refuses proposals. */
  readonly uncommittedBytesMax: number;
  readonly entryBytesMax: number;
  /** Entries kept before a snapshot's last index for followers that are a little behind. */
  readonly trailingEntries: number;
  /** The same limit in bytes. The smaller of the two applies. */
  readonly trailingBytesMax?: number;
  /**
   * The most entries that a leader keeps before a snapshot for followers that are catching up. It should cover all that
   * is written while a snapshot is made, sent and restored; a follower that needs more gets a new snapshot.
   */
  readonly heldEntriesMax: number;
  readonly heldBytesMax: number;
  /**
   * A learner may be promoted when it lacks at most this many entries, or no more than what was written
   * in the last election timeout or two.
   */
  readonly promoteLagMax: number;
}

/** A configuration with all optional settings filled in. */
export type WholeConfig = Required<RaftConfig>;

export const DEFAULTS: Omit<WholeConfig, 'id' | 'random'> = {
  electionTicks: 10,
  heartbeatTicks: 1,
  restTicks: 0,
  tickMs: 100,
  preVote: true,
  checkQuorum: true,
  noop: true,
  leaseReads: false,
  hadLeaseReads: false,
  leaseDriftPercent: 10,
  commitsTravelAlong: false,
  readsAskQuorum: false,
  hurriesWithoutLink: false,
  appendEntriesMax: 4096,
  appendBytesMax: 1024 * 1024,
  inflightMessagesMax: 256,
  inflightBytesMax: 16 * 1024 * 1024,
  uncommittedBytesMax: 256 * 1024 * 1024,
  entryBytesMax: 16 * 1024 * 1024,
  trailingEntries: 5000,
  trailingBytesMax: 64 * 1024 * 1024,
  heldEntriesMax: 1_000_000,
  heldBytesMax: 256 * 1024 * 1024,
  promoteLagMax: 1000,
};

/** Fills in the defaults, including for settings that are explicitly `undefined`. */
export function wholeConfig(config: RaftConfig): WholeConfig {
  return {
    ...config,
    restTicks: config.restTicks ?? DEFAULTS.restTicks,
    tickMs: config.tickMs ?? DEFAULTS.tickMs,
    hadLeaseReads: config.hadLeaseReads ?? DEFAULTS.hadLeaseReads,
    commitsTravelAlong: config.commitsTravelAlong ?? DEFAULTS.commitsTravelAlong,
    readsAskQuorum: config.readsAskQuorum ?? DEFAULTS.readsAskQuorum,
    hurriesWithoutLink: config.hurriesWithoutLink ?? DEFAULTS.hurriesWithoutLink,
    trailingBytesMax: config.trailingBytesMax ?? DEFAULTS.trailingBytesMax,
  };
}

/** A setting for the package's own driver, which is not part of the public configuration. */
export interface CommitLimit {
  /**
   * The leader commits only up to the result, although a quorum has the entries up to `quorumIndex`. It asks after each
   * input while it has such entries. Committing later than Lead4 allows is always safe.
   */
  readonly commitLimit?: ((quorumIndex: number) => number) | undefined;
}
