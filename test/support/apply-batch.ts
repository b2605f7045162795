// A batch on a machine, from its first command to its commit, in one go: what the driver does turn by
// turn.

import type { LogId } from '../../src/core/engine/raft/types.ts';

interface Batched<C, R> {
  apply(commands: readonly C[]): R[] | null;
  resume?(): R[] | null;
  commit(last: LogId, names: ReadonlyMap<string, Uint8Array | null>): void;
}

export function applyBatch<C, R>(
  machine: Batched<C, R>,
  last: LogId,
  commands: readonly C[],
  names: ReadonlyMap<string, Uint8Array | null> = new Map(),
): R[] {
  let results = machine.apply(commands);
  while (results === null) results = machine.resume!();
  machine.commit(last, names);
  return results;
}
