// Log commands about the time of leases. Clients don't make them: a server does, on their behalf, so
// they have a form of their own. Eight bytes an item, big-endian.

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

/** The log's clock shall be at least at `clock` milliseconds. */
export function encodeClock(clock: number): Uint8Array {
  return encode(CommandTag.LEASE_CLOCK, [BigInt(clock)]);
}

/** Ends a lease if its time is over: it may have been renewed just before. */
export function encodeExpiry(id: bigint): Uint8Array {
  return encode(CommandTag.LEASE_EXPIRE, [id]);
}

/** Ends a lease within its grace, unless it was renewed since. Members before formats 4 would not end it. */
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

/** The numbers of such a command, at least one; null for bytes of another form. */
export function itemsOf(bytes: Uint8Array): readonly [bigint, ...bigint[]] | null {
  if (bytes.length === 0 || bytes.length % ITEM_BYTES !== 0) return null;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const rest = Array.from({ length: bytes.length / ITEM_BYTES - 1 }, (_, i) =>
    view.getBigInt64((i + 1) * ITEM_BYTES),
  );
  return [view.getBigInt64(0), ...rest];
}
