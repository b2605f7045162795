// The ways on which the processes of a benchmark reach each other.

import type { Testbed } from './testbed.ts';

/** Resolves to the port at which others reach a process that listens on this one. */
export type Route = (port: number) => Promise<number>;

export const DIRECT: Route = async port => port;

/** A round trip takes about 2 ms, as between the zones of a region. */
export async function delayedRoute(testbed: Testbed): Promise<Route> {
  const relay = await testbed.startWorker('./relay.mjs', { oneWayMs: 1 });
  return port => relay.call<number>('relayTo', port);
}
