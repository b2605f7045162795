// The place to which a launcher's proxy sends requests.

import type { Serving } from '../decisions/roster.ts';
import type { Gate } from './gate.ts';
import type { OpenRequests } from './open-requests.ts';
import type { ApplicationPorts } from './site.ts';

/** One --tcp. */
export interface TcpPort {
  /** The clients' port on this node. */
  readonly port: number;
  /** The application's port. It is the same on all nodes, so launchers name the port by it. */
  readonly own: number;
}

/** The port of another launcher's proxy. */
export interface LauncherPort extends Pick<Serving, 'node' | 'host' | 'port'> {
  /** The host of its peer address, which its certificate names. */
  readonly peerHost: string;
}

export interface LocalRoute extends Omit<Serving, 'node'> {
  readonly gate: Gate;
  readonly requests: OpenRequests;
  readonly ports?: ApplicationPorts | undefined;
}

/**
 * The destination of the proxy's requests. With a gate, its address is that of this node's application. Otherwise it is that
 * of the active launcher.
 */
export type Route = LocalRoute | (Serving & LauncherPort & { readonly gate?: undefined });

export interface Router {
  /** Null while no application serves. */
  readonly route: Route | null;
  /** The token of the election's holder; 0 if it has none. */
  readonly epoch: number;
  readonly isLive: boolean;
  readonly isReady: boolean;
  /** Is called every 50 ms, and whenever `route` may have changed. */
  onTick: () => void;
}
