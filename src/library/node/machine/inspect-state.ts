// Reads the position and the address book of a stopped node's durable state machine, for a disaster recovery.

import { KontikiError } from '../../../core/base/errors.ts';
import { NO_DATA, ORIGIN } from '../../../core/engine/raft/types.ts';
import { storedBook } from '../../../core/replica/members/stored-configs.ts';
import type { DatabaseState } from '../../../core/replica/salvage.ts';
import { openState } from '../durable/open-state.ts';
import type { DurableStateMachine } from '../interfaces/durable-state-machine.ts';
import { TypedMachine } from './typed-machine.ts';

export async function inspectState(
  user: DurableStateMachine<never, unknown>,
  directory: string,
): Promise<DatabaseState> {
  try {
    const opened = await openState(user, directory);
    const machine = new TypedMachine(user, {}, { now: () => 0, log() {} }, opened);
    await machine.backend!.replay(opened.records!).finally(() => machine.close());
    return { applied: opened.records!.last, book: storedBook(machine), damage: null };
  } catch (error) {
    if (!(error instanceof KontikiError) || error.code !== 'STORAGE_CORRUPT') throw error;
    // The advice after the first sentence is for a cluster that still has a quorum.
    return { applied: ORIGIN, book: NO_DATA, damage: error.text.split('. ')[0]! };
  }
}
