// The readiness signal of a service that embeds a node. health().isReady follows the cluster, so a probe on it takes
// every replica out of the load balancer when the cluster has trouble, although most requests may not need the cluster.

import { checkNames, checkNumber, wrongValue } from '../../../core/base/check-options.ts';
import type { Clock, Timer } from '../../../core/base/clock.ts';
import { systemClock } from '../../../core/base/system-clock.ts';
import type { Health } from '../observed/health.ts';

export interface ReadinessOptions {
  /**
   * How long the service stays unready if the node cannot join a cluster. Default 40,000, which is longer than
   * Kubernetes DNS caches an answer. With Infinity, only a join makes it ready. That is the default with the `dataDir` of
   * joinCluster(), because a rolling update must wait until each node votes again.
   */
  readonly waitMs?: number;
}

interface WatchedNode {
  readonly closed: Promise<void>;
  /** @internal */
  readonly followsPeers?: boolean;
  health(): Health;
}

const WAIT_MS = 40_000;
const POLL_MS = 100;

/** Returns the signal for a service's readiness probe. Call it once, right after createNode(). */
export function readiness(node: WatchedNode, options: ReadinessOptions = {}): Readiness {
  if (typeof node?.health !== 'function')
    throw wrongValue('node', node, 'the result of `await joinCluster()`');
  return new Readiness(node, waitMsOf(options, node.followsPeers), systemClock);
}

export function waitMsOf(options: ReadinessOptions, followsPeers = false): number {
  checkNames(options, ['waitMs']);
  const { waitMs = followsPeers ? Number.POSITIVE_INFINITY : WAIT_MS } = options;
  checkNumber('waitMs', waitMs, typeof waitMs === 'number' && waitMs >= 0, '0 or more');
  return waitMs;
}

/** The result of readiness(). */
export class Readiness {
  /** Resolves to true when `isReady` turns true, or to false if the node stops before that. Never rejects. */
  readonly whenReady: Promise<boolean>;
  readonly #node: WatchedNode;
  #hasPassed = false;

  constructor(node: WatchedNode, waitMs: number, clock: Clock) {
    this.#node = node;
    const until = clock.now() + waitMs;
    this.whenReady = new Promise(resolve => {
      let timer: Timer | undefined;
      const check = () => {
        const { isLive, isReady } = node.health();
        this.#hasPassed = isLive && (isReady || clock.now() >= until);
        if (this.#hasPassed || !isLive) resolve(isLive);
        else timer = clock.after(POLL_MS, check);
      };
      const stop = () => {
        timer?.cancel();
        resolve(false);
      };
      node.closed.then(stop, stop);
      check();
    });
  }

  /**
   * True from the moment the node has joined a cluster and caught up, or `waitMs` has passed. It stays true whatever
   * happens to the cluster, until this node is closed or fails.
   */
  get isReady(): boolean {
    return this.#hasPassed && this.#node.health().isLive;
  }
}
