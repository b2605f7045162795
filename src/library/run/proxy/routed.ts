// The interface between the proxy and what it routes: an HTTP request, or a connection at a port of --tcp.

import type { OpenRequest } from '../launcher/open-requests.ts';
import type { Route } from '../launcher/route.ts';
import type { Client } from './clients.ts';
import type { Counts } from './counts.ts';
import type { Destinations } from './destinations.ts';
import type { Sender } from './sender.ts';
import type { Upstreams } from './upstreams.ts';
import type { Warnings } from './warnings.ts';

export interface Origin {
  /** The client of the first launcher. */
  readonly sender: Sender;
  readonly key: Routed['key'];
}

export interface Routed extends OpenRequest {
  readonly client: Client;
  /** The key with which another launcher has sent it. */
  readonly key: string | undefined;
  readonly arrivedAt: number;
  /** Null while it is held. */
  readonly route: Route | null;
  /** The time at which it got its route. */
  readonly routedAt: number;
  /** Whether it waits for a connection to the application or to the active launcher. */
  readonly isConnecting: boolean;
  /** Whether its client has probably gone. */
  readonly seemsAbandoned: boolean;
  /** The application's port, for a connection of --tcp. */
  readonly ownPort?: number;
  send(route: Route): void;
  /** Leaves its route, and is held again. Only for what the application has not seen. */
  takeBack(): void;
  /** Ends it before the application has seen it. */
  refuse(): void;
  /** Ends it without an answer, because it seems abandoned while it is held. */
  abandon(): void;
  /** Asks the client to open a new connection for its next request. */
  closeAfterwards?(): void;
}

export interface RoutedHost {
  readonly counts: Counts;
  readonly destinations: Destinations;
  readonly upstreams: Upstreams;
  readonly warnings: Warnings;
  /** It needs a route again. */
  returned(routed: Routed): void;
  /** It is to be repeated, because the node of the route with this key was lost. */
  lost(routed: Routed, key: string): void;
  /** It no longer waits for a route or for the head of its answer. */
  answered(routed: Routed): void;
  couldNotConnect(routed: Routed, error: Error | null): void;
  becameEndless(): void;
  ended(routed: Routed): void;
}
