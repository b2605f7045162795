// The place to which a launcher's proxy sends requests.

import type { Serving } from '../decisions/roster.ts';
import type { Gate } from './gate.ts';
import type { OpenRequests } from './open-requests.ts';

export interface LocalRoute extends Omit<Serving, 'node'> {
  readonly gate: Gate;
  readonly requests: OpenRequests;
}

/** With a gate, its address is that of this node's application. Otherwise it is that of the active launcher. */
export type Route = LocalRoute | (Serving & { readonly gate?: undefined });

export interface Router {
  /** Null while no application serves. */
  readonly route: Route | null;
  /** The token of the election's holder; 0 if it has none. */
  readonly epoch: number;
  readonly isLive: boolean;
  readonly isReady: boolean;
  /** Is called often, and whenever `route` may have changed. */
  onTick: () => void;
}
