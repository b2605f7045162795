// The status that a named node without data may add to its handshake, as JSON in the field `card`. Releases before 0.4
// ignore it.

import type { Introduction } from '../wire/introduction.ts';

export interface EmptyNodeStatus {
  /** The node has damaged data, and keeps it until the cluster has replaced its former replica. */
  readonly repair?: true;
}

export function encodeEmptyNodeStatus(status: EmptyNodeStatus): string {
  return JSON.stringify(status);
}

/** Returns an empty status if the handshake has none, or a malformed one. */
export function emptyNodeStatusOf({ card = '{}' }: Introduction): EmptyNodeStatus {
  try {
    const { repair } = JSON.parse(card) as Record<string, unknown>;
    return { ...(repair === true && { repair }) };
  } catch {
    return {};
  }
}
