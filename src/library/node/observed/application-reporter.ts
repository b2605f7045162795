// The reports that a launcher of `kontiki run` gives to its node's monitor and metrics.

import type { LauncherStatus, RequestCounts } from '../../../core/base/launcher-status.ts';
import type { ReceivedStatus } from '../../../core/base/member-status.ts';
import type { NodeId } from '../../../core/engine/raft/types.ts';
import type { ApplicationFacts } from '../../../shared/health/application.ts';
import type { Definition } from './metrics.ts';

/** The counts of an application's requests, starts and failures since the start of this process. */
export interface ApplicationTotals extends RequestCounts {
  /** The requests that are held now. */
  readonly waiting: number;
  readonly starts: number;
  readonly failures: number;
  /** Those of the whole cluster. */
  readonly batches: number;
}

export interface ApplicationReporter {
  readonly facts: ApplicationFacts;
  readonly status: LauncherStatus;
  readonly totals: ApplicationTotals;
  /** Is called with the last statuses of the peers. */
  heard(statuses: readonly ReceivedStatus[]): void;
  /** Whether this change of the leader follows from a deploy, a stop or a move of the application. */
  isPlanned(from: NodeId, to: NodeId): boolean;
}

export const APPLICATION_METRICS = {
  requests: ['counter', 'requests', 'Requests that clients have sent to this node.'],
  held: ['counter', 'held_requests', 'Requests that have waited because no application served.'],
  waiting: ['gauge', 'waiting_requests', 'Requests that this node holds now.'],
  refused: ['counter', 'refused_requests', 'Requests that the launcher has answered with 503.'],
  failed: ['counter', 'failed_requests', 'Requests that the launcher has answered with 502.'],
  answers: ['counter', 'answers', "Answers of this node's application."],
  waitSeconds: [
    'counter',
    'replication_wait_seconds',
    'The time for which those answers have waited for the replication.',
  ],
  batches: ['counter', 'batches', "Replicated batches of the application's writes, on any node."],
  starts: ['counter', 'starts', 'Attempts to start the application on this node.'],
  failures: ['counter', 'failures', 'Failed starts and runs of the application on this node.'],
} as const satisfies Record<Exclude<keyof ApplicationTotals, 'waitMs'> | 'waitSeconds', Definition>;
