// The writes that the demo makes itself.

import { call } from '../../core/base/call.ts';
import type { KontikiError } from '../../core/base/errors.ts';
import type { NodeDriver } from '../../core/replica/replica.ts';
import { emptyPutRequest, encodePutRequest } from '../../etcd/api/kv-codec.ts';
import { toBytes } from '../../etcd/api/proto-writer.ts';
import { encodeCommand } from '../../etcd/kv/commands/command.ts';
import { CommandTag } from '../../etcd/kv/commands/command-tag.ts';

export function putCommand(key: string, value: string): Uint8Array {
  const request = { ...emptyPutRequest(), key: Buffer.from(key), value: Buffer.from(value) };
  return encodeCommand(CommandTag.PUT, toBytes(encodePutRequest, request));
}

/** Repeats a put that was lost with its leader. Resolves to false if it fails otherwise, as without a majority. */
export function putThrough(driver: NodeDriver, key: string, value: string): Promise<boolean> {
  return call({}, 'unknown', sink => driver.propose(putCommand(key, value), sink)).then(
    () => true,
    ({ code }: KontikiError) => code === 'LEADER_CHANGED' && putThrough(driver, key, value),
  );
}
