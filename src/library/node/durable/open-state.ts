// Opens a durable state machine, and turns the errors of its disk into those of a node's storage.

import type { KontikiError } from '../../../core/base/errors.ts';
import { startError, storageError } from '../../../core/engine/driver/errors.ts';
import type { DurableStateMachine } from '../interfaces/durable-state-machine.ts';
import { parseRecords, type RecordLimits, type StoredRecords } from './records.ts';

export interface OpenedState {
  /** False in a test without files. The machine then forgets its state like one in memory. */
  readonly isOnDisk: boolean;
  /** Closes the machine, which discards an unfinished batch, and opens it again. */
  reopen(): Promise<void>;
  readonly limits: RecordLimits | undefined;
  /** Set to null once they are loaded, to free their memory. */
  records: StoredRecords | null;
  /** Receives the failures that the machine finds outside of its calls. */
  onFailure(error: KontikiError): void;
}

/** Opens a durable state machine, and closes it again if its records are unusable. */
export async function openState(
  machine: DurableStateMachine<never, unknown>,
  directory: string | null,
  limits?: RecordLimits,
): Promise<OpenedState> {
  const state: OpenedState = {
    isOnDisk: directory !== null,
    async reopen() {
      await machine.close();
      await machine.open(directory, failed);
    },
    limits,
    records: null,
    onFailure() {},
  };
  const failed = (error: unknown) => state.onFailure(diskError(error));
  const records = await machine.open(directory, failed).catch(error => {
    throw diskError(error);
  });
  try {
    state.records = parseRecords(records);
    return state;
  } catch (error) {
    await machine.close();
    throw error;
  }
}

export function diskError(error: unknown): KontikiError {
  const known = startError(error);
  return known.code === 'INTERNAL' ? storageError(error) : known;
}
