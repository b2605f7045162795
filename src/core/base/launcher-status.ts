// The part of a member's status that only a node of `kontiki run` has. Like the rest it is a wire format. It is never
// stored, so the application's output and paths reach neither the log nor the backups.

/** Totals of one node's proxy. */
export interface RequestCounts {
  /** Those of clients, without probes. A forwarded request counts on the node that has received it first. */
  readonly requests: number;
  /** Requests that have waited because no application served. */
  readonly held: number;
  /** Requests that the proxy has answered with 503. */
  readonly refused: number;
  /** Requests that the proxy has answered with 502. */
  readonly failed: number;
  /** Answers of this node's application that have begun to leave. */
  readonly answers: number;
  /** The time for which the heads of those answers have waited for the replication. */
  readonly waitMs: number;
}

export const NO_REQUESTS: RequestCounts = {
  requests: 0,
  held: 0,
  refused: 0,
  failed: 0,
  answers: 0,
  waitMs: 0,
};

/** The share of one file of the application's folder in the replication. */
export interface PathCost {
  /** Relative to the folder. */
  readonly path: string;
  readonly batches: number;
  readonly bytes: number;
}

/** The counts of about the last minute. */
export interface Traffic extends RequestCounts {
  /** The requests that are held now. */
  readonly waiting: number;
  /** The batches of the application's writes that the cluster has replicated. */
  readonly batches: number;
  /** The most costly first. */
  readonly paths: readonly PathCost[];
}

export interface StartProgress {
  /** `preparing`: the command has not started yet. `waiting`: for `--ready`. `replicating`: what the start has changed. */
  readonly step: 'preparing' | 'waiting' | 'replicating';
  /** In milliseconds since 1970. */
  readonly since: number;
  /** The value of `--start-timeout`. */
  readonly limitMs: number;
  /** The last request for `--ready`, if it has failed. `status` is null if it had no answer, and `text` is in English. */
  readonly answer: { readonly status: number | null; readonly text: string } | null;
  /** The last lines of the application's output. */
  readonly output: readonly string[];
}

/** The last lines of the application's output before the failure that this node had at that time. */
export interface FailureOutput {
  readonly node: string;
  readonly at: number;
  readonly lines: readonly string[];
}

/**
 * `cluster`: its node is not ready, as without a quorum. `stopping`: the node stops. `port`: it can't reach the active node.
 * `untried`: its release has not served yet. `failed`: its release has failed.
 */
export type UnreadyReason = 'cluster' | 'stopping' | 'port' | 'untried' | 'failed';

export interface LauncherStatus {
  /** Null if the node is ready. */
  readonly unready: UnreadyReason | null;
  /** On the volume of the application's data. Null if that is unknown. */
  readonly freeBytes: number | null;
  /** Whether a start would fail for lack of room. */
  readonly lacksRoom: boolean;
  readonly start: StartProgress | null;
  /** Since when its application has served. It stays set while that application stops. */
  readonly servesSince: number | null;
  /** Also those of other nodes, so that they outlive a restart of the node that has failed. */
  readonly outputs: readonly FailureOutput[];
  readonly traffic: Traffic;
  /** The latest time that the continuous backup can restore, if this node checks the location. */
  readonly lastSegmentAt: number | null;
}
