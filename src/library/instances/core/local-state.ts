// Whether an instance has the replicated state. The state machine outlives the instance's replicas, so the answer
// depends on what earlier replicas left.
//
//   missing --restored--> replaying --admitted--> replicated --stopped--> kept
//      ^                    |   ^                                           |
//      '------stopped-------'   '------------------------------restored-----'

import { unreachable } from '../../../core/engine/raft/assert.ts';
import type { LogIndex } from '../../../core/engine/raft/types.ts';

export type LocalState =
  /** The instance is new, or its last replica stopped with only part of the state. */
  | { readonly kind: 'missing' }
  /** The replica has restored a snapshot, and applies entries from before it was added. */
  | { readonly kind: 'replaying' }
  /** The replica has applied the entry at `admission`, which added it. A removal does not change that. */
  | { readonly kind: 'replicated'; readonly admission: LogIndex }
  /** An earlier replica left the whole state, or a standby has it from the store, and the present replica has not replaced it yet. */
  | { readonly kind: 'kept' };

export type StateEvent =
  /** The replica has replaced the state with a snapshot. */
  | { readonly kind: 'restored' }
  | { readonly kind: 'admitted'; readonly index: LogIndex }
  | { readonly kind: 'stopped' }
  /** As a standby, the instance has loaded the state from the store, and keeps it up to date from there. */
  | { readonly kind: 'followed' }
  /** The state is about to be replaced by a checkpoint. */
  | { readonly kind: 'discarded' };

export const NO_STATE: LocalState = { kind: 'missing' };

export function nextState(state: LocalState, event: StateEvent): LocalState {
  switch (event.kind) {
    case 'restored':
      return state.kind === 'replicated' ? state : { kind: 'replaying' };
    case 'admitted':
      return state.kind === 'replicated' ? state : { kind: 'replicated', admission: event.index };
    case 'stopped':
      return isReadable(state) ? { kind: 'kept' } : NO_STATE;
    case 'followed':
      return { kind: 'kept' };
    case 'discarded':
      return NO_STATE;
    default:
      return unreachable(event);
  }
}

/** Whether the application may read the state. */
export function isReadable({ kind }: LocalState): boolean {
  return kind === 'kept' || kind === 'replicated';
}

/** The last index that is history to this instance: entries up to it are replayed, and are no news. */
export function pastIndex(state: LocalState): LogIndex {
  return state.kind === 'replicated' ? state.admission : Number.POSITIVE_INFINITY;
}
