// Clusters of the first release have no identity, and their replicas no replica id (`birth`). Both are derived from ids
// that every member has on disk, so all members agree without a message. Later replicas get random ids.

import { crc32c } from './crc32c.ts';

/** The derived identity of a cluster that was bootstrapped without one. */
export function derivedCluster(clusterId: number): number {
  return numberOf(`cluster ${clusterId}`);
}

/** The derived replica id of a data directory that records none. */
export function derivedBirth(clusterId: number, nodeId: number): number {
  return numberOf(`node ${nodeId} of cluster ${clusterId}`);
}

const HIGH_BITS = 21;

/** 53 bits that depend on all of the text, and are not 0. */
function numberOf(text: string): number {
  const bytes = new TextEncoder().encode(text);
  const low = crc32c(bytes);
  const high = crc32c(bytes, 0, bytes.length, low) >>> (32 - HIGH_BITS);
  return high * 2 ** 32 + low || 1;
}
