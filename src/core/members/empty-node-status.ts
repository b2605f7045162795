// The status that a named node without data may add to its handshake, as JSON in the field `card`. Releases before 0.4
// ignore it.

import type { Introduction } from '../engine/wire/introduction.ts';
import { isAddressList } from './declarations.ts';

/** The result of an empty node's search for a backup. A node sets it if it does not agree to an empty cluster (restore.ts). */
export type RestoreStatus =
  | { readonly state: 'found'; readonly checksum: string }
  /** `required`: there is no backup, and the node refuses to start an empty cluster. */
  | { readonly state: 'checking' | 'unreadable' | 'required' };

export interface EmptyNodeStatus {
  /** The node has damaged data, and keeps it until the cluster has replaced its former replica. */
  readonly repair?: true;
  readonly restore?: RestoreStatus;
  /** With automatic membership: the addresses with which the node was started (application.ts). */
  readonly declares?: readonly string[];
  /** The process has run while the cluster had replaced that list. */
  readonly outdated?: true;
  /** The process was a member with that list, until it was removed. */
  readonly served?: true;
}

/** The checksum, and the id, that stands for the data to import. Only the member that loads it reads it. */
export const IMPORT = 'import';

const CHECKSUM = /^[\w-]{1,128}$/;

export function encodeEmptyNodeStatus(status: EmptyNodeStatus): string {
  return JSON.stringify(status);
}

/** Reads an empty node's status from its handshake. Returns an empty status if the handshake has none, or a malformed one. */
export function emptyNodeStatusOf({ card = '{}' }: Introduction): EmptyNodeStatus {
  try {
    const { repair, restore, declares, outdated, served } = JSON.parse(card) as Record<
      string,
      unknown
    >;
    return {
      ...(repair === true && { repair }),
      ...(restore !== undefined && { restore: parseRestore(restore) }),
      ...(isAddressList(declares) && { declares }),
      ...(outdated === true && { outdated }),
      ...(served === true && { served }),
    };
  } catch {
    return {};
  }
}

/** An unknown status counts as unreadable, so that it blocks a bootstrap. */
function parseRestore(value: unknown): RestoreStatus {
  const { state, checksum } = Object(value) as Record<string, unknown>;
  if (state === 'checking' || state === 'required') return { state };
  const isFound = state === 'found' && typeof checksum === 'string' && CHECKSUM.test(checksum);
  return isFound ? { state, checksum } : { state: 'unreadable' };
}
