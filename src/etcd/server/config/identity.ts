// Ids of members, derived as etcd derives them: from the peer URLs and the cluster token, so that all
// members of a new cluster come to the same ids without talking to each other. A member added later gets
// one from the member that adds it, with the time in the place of the token. Only 53 of
// the 64 bits are kept, because the core's ids are safe integers; clients see them as uint64 and
// never compute them.

import { viewOf } from '../../../core/base/bytes.ts';
import { createHash } from '../../../core/base/hashes.ts';

const ID_BITS = 53n;

/** Derives a member id. The order of `peerUrls` does not matter. */
export function memberId(peerUrls: readonly string[], token: string): number {
  return idOf(
    createHash('sha1')
      .update([...peerUrls].sort().join(''))
      .update(token)
      .digest(),
  );
}

/** Derives a provisional cluster id from the token, to keep new clusters apart before they have an identity. */
export function tokenId(token: string): number {
  return idOf(createHash('sha1').update(token).digest());
}

/** Widens a 53-bit id to sixteen hexadecimal digits, like etcd's ids. The high bits are derived from the low ones. */
export function wideId(id: number): bigint {
  const high = 0x80 + (id % 0x780);
  return id === 0 ? 0n : (BigInt(high) << ID_BITS) | BigInt(id);
}

/** Returns the internal 53-bit id for a wide or narrow id. */
export function innerId(id: bigint): number {
  return Number(BigInt.asUintN(Number(ID_BITS), id));
}

/** Ids in logs and URLs are hexadecimal, as etcd prints them. */
export function hexId(id: number | bigint): string {
  return id.toString(16);
}

/** A cluster's id as in the names of its backups. */
export function clusterName(cluster: number): string {
  return hexId(wideId(cluster));
}

function idOf(digest: Uint8Array): number {
  const id = innerId(viewOf(digest).getBigUint64(0));
  // 0 means "no node" everywhere.
  return id === 0 ? 1 : id;
}
