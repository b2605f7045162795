// The log commands that renew leases, advance the lease clock and expire leases. Servers create them, so they have
// their own encoding: a list of 8-byte big-endian integers.

import type { Lease } from '../mvcc/lease-table.ts';
import type { Store } from '../mvcc/store.ts';
import { CommandTag } from './command-tag.ts';

const ITEM_BYTES = 8;

export interface RenewResult {
  readonly revision: number;
  /** The granted seconds of each lease; 0 for one that does not exist any more. */
  readonly ttls: readonly number[];
}

export function encodeRenewal(ids: readonly bigint[]): Uint8Array {
  return encode(CommandTag.LEASE_RENEW, ids);
}

/** Encodes a command that advances the lease clock to at least `clock` milliseconds. */
export function encodeClock(clock: number): Uint8Array {
  return encode(CommandTag.LEASE_CLOCK, [BigInt(clock)]);
}

/** Encodes a command that revokes a lease only if it has expired, since it may have just been renewed. */
export function encodeExpiry(id: bigint): Uint8Array {
  return encode(CommandTag.LEASE_EXPIRE, [id]);
}

/**
 * Encodes a command that revokes a lease during its grace period, unless it has been renewed since.
 */
export function encodePromptExpiry({ id, expiresAt }: Lease): Uint8Array {
  return encode(CommandTag.LEASE_EXPIRE, [id, BigInt(expiresAt)]);
}

export function applyRenewal(store: Store, ids: readonly bigint[]): RenewResult {
  const ttls = ids.map(id => store.leases.renew(id));
  for (const ttl of ttls) if (ttl > 0) store.counts.leasesRenewed++;
  return { revision: store.revision, ttls };
}

export function applyClock(store: Store, clock: bigint): { readonly revision: number } {
  store.leases.advance(Number(clock));
  return { revision: store.revision };
}

function encode(tag: CommandTag, items: readonly bigint[]): Uint8Array {
  const bytes = new Uint8Array(1 + items.length * ITEM_BYTES);
  const view = new DataView(bytes.buffer);
  bytes[0] = tag;
  for (let i = 0; i < items.length; i++) view.setBigInt64(1 + i * ITEM_BYTES, items[i]!);
  return bytes;
}

/** Decodes the integers of a lease command. Returns null if it is empty or malformed. */
export function itemsOf(bytes: Uint8Array): readonly [bigint, ...bigint[]] | null {
  if (bytes.length === 0 || bytes.length % ITEM_BYTES !== 0) return null;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const rest = Array.from({ length: bytes.length / ITEM_BYTES - 1 }, (_, i) =>
    view.getBigInt64((i + 1) * ITEM_BYTES),
  );
  return [view.getBigInt64(0), ...rest];
}
