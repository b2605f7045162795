// Converts the store's results into the checkers' format.

import type { CommandResult } from '../../../etcd/kv/commands/command.ts';
import { isRefusal } from '../../../etcd/kv/mvcc/store.ts';
import type { KvOutput, KvResponse } from '../../check/kv-history.ts';
import { decodeKeyValue } from './kv-protocol.ts';

export function outputOf(result: CommandResult): KvOutput {
  if (isRefusal(result)) throw new Error(`the store refused a valid command: ${result.text}`);
  return { revision: result.revision, response: responseOf(result) };
}

/** The kind of an answer shows in its fields. */
function responseOf(result: object): KvResponse {
  if ('encodedKvs' in result) {
    const { encodedKvs, count, more } = result as {
      encodedKvs: Uint8Array[];
      count: number;
      more: boolean;
    };
    return { kind: 'range', kvs: encodedKvs.map(decodeKeyValue), count, more };
  }
  if ('deleted' in result) {
    const { deleted, encodedPrevKvs } = result as { deleted: number; encodedPrevKvs: Uint8Array[] };
    return { kind: 'delete', deleted, prevKvs: encodedPrevKvs.map(decodeKeyValue) };
  }
  if ('succeeded' in result) {
    const { succeeded, responses } = result as {
      succeeded: boolean;
      responses: { kind: string; [kind: string]: unknown }[];
    };
    const inner = responses.map(op => responseOf(op[op.kind] as object));
    return { kind: 'txn', succeeded, responses: inner };
  }
  if (!('encodedPrevKv' in result)) return { kind: 'revoke' };
  const { encodedPrevKv } = result as { encodedPrevKv: Uint8Array | null };
  return { kind: 'put', prevKv: encodedPrevKv === null ? null : decodeKeyValue(encodedPrevKv) };
}
