// The random keys, ranges and values of operations. Each user has a prefix, and sometimes tries another's.

import { utf8Of } from '../../../../../core/base/utf8.ts';
import type { PutRequest } from '../../../../../etcd/api/kv.ts';
import { emptyPutRequest } from '../../../../../etcd/api/kv-codec.ts';
import { EMPTY, prefixEnd } from '../../../../../etcd/kv/bytes.ts';
import type { Caller } from '../caller.ts';
import type { KeyRange } from '../model/messages.ts';

export const USERS: readonly string[] = ['ann', 'bob', 'eve'];
/** The range of all users' keys. It leaves out the ledger's keys, whose values a fault may change. */
export const ALL_USERS: Required<KeyRange> = { key: Uint8Array.of(0), rangeEnd: utf8Of('/f') };
/** Longer than a key of LMDB. The keys that share it keep their order. */
const LONG_PREFIX = '010'.padEnd(2000, '.');
const HOT_KEYS = 12;
export const KEYS_PER_USER = 140;

export function drawOwner({ token, random }: Caller): string {
  const other = random.pick(USERS);
  return random.chance(0.85) && token !== null && USERS.includes(token.user) ? token.user : other;
}

export function keyAt(owner: string, position: number): Uint8Array {
  const digits = String(position).padStart(3, '0');
  const isLong = owner === 'eve' && position >= 10 && position < 13;
  return utf8Of(`/${owner}/k${isLong ? LONG_PREFIX : ''}${digits}`);
}

export function drawKey(caller: Caller, owner: string = drawOwner(caller)): Uint8Array {
  const { random } = caller;
  return keyAt(owner, random.below(random.chance(0.8) ? HOT_KEYS : KEYS_PER_USER));
}

export function prefixRange(prefix: string): Required<KeyRange> {
  const key = utf8Of(prefix);
  return { key, rangeEnd: prefixEnd(key)! };
}

export function drawRange(caller: Caller, owner: string = drawOwner(caller)): Required<KeyRange> {
  const { random } = caller;
  if (random.chance(0.35)) return { key: drawKey(caller, owner), rangeEnd: EMPTY };
  if (random.chance(0.4)) return prefixRange(`/${owner}/k`);
  const from = random.below(HOT_KEYS);
  return { key: keyAt(owner, from), rangeEnd: keyAt(owner, from + random.between(1, 40)) };
}

/** Draws a value to write. The value names its operation, so no two operations send the same write. */
export function drawValue({ number, random }: Caller): Uint8Array {
  return utf8Of(`${number};`.padEnd(random.chance(0.03) ? random.between(100, 2000) : 0, '.'));
}

export function drawPut(caller: Caller, key: Uint8Array = drawKey(caller)): PutRequest {
  return { ...emptyPutRequest(), key, value: drawValue(caller), prevKv: caller.random.chance(0.3) };
}

/** A recent revision, or sometimes one in the near future. */
export function drawRevision({ model, random }: Caller): number {
  return Math.max(1, (model?.state.kv.revision ?? 1) + 2 - Math.floor(random.logUniform(1, 64)));
}
