// Whether an instance has the replicated state. The state machine outlives the instance's replicas, so the answer
// depends on what earlier replicas left, and on what the application has seen as a guest.
//
//   missing --restored--> replaying --admitted--> replicated --stopped--> kept
//      ^                    |   ^                      |                    |
//      '------stopped-------'   '------------------------------restored-----'
//      '------stopped before it has applied `seen`-----'

import { unreachable } from '../../../core/raft/assert.ts';
import type { LogIndex } from '../../../core/raft/types.ts';

/** The highest index whose effects the application has seen, in the cluster that began at `firstIndex`. */
interface Seen {
  readonly firstIndex: LogIndex;
  readonly index: LogIndex;
}

export type LocalState =
  /** The instance is new or a guest, or its last replica stopped with only part of the state. */
  | { readonly kind: 'missing'; readonly seen: Seen }
  /** The replica has restored a snapshot, and applies entries from before it was added. */
  | { readonly kind: 'replaying'; readonly seen: Seen }
  /** The replica has applied the entry at `admission`, which added it. A removal does not change that. */
  | { readonly kind: 'replicated'; readonly seen: Seen; readonly admission: LogIndex }
  /** An earlier replica left the whole state, or a standby has it from the store, and the present replica has not replaced it yet. */
  | { readonly kind: 'kept' };

export type StateEvent =
  /** As a guest, the instance has shown the application a result or a lock at this index. */
  | { readonly kind: 'exposed'; readonly firstIndex: LogIndex; readonly index: LogIndex }
  /** The replica has replaced the state with a snapshot. */
  | { readonly kind: 'restored'; readonly firstIndex: LogIndex }
  | { readonly kind: 'admitted'; readonly index: LogIndex }
  | { readonly kind: 'stopped'; readonly appliedIndex: LogIndex }
  /** As a standby, the instance has loaded the state from the store, and keeps it up to date from there. */
  | { readonly kind: 'followed' }
  /** The state is about to be replaced by a checkpoint. */
  | { readonly kind: 'discarded' };

const NOTHING_SEEN: Seen = { firstIndex: 0, index: 0 };

export const NO_STATE: LocalState = { kind: 'missing', seen: NOTHING_SEEN };

export function nextState(state: LocalState, event: StateEvent): LocalState {
  const seen = state.kind === 'kept' ? NOTHING_SEEN : state.seen;
  switch (event.kind) {
    case 'exposed': {
      const { firstIndex } = event;
      const index = Math.max(seenIn(firstIndex, seen).index, event.index);
      return state.kind === 'kept' ? state : { ...state, seen: { firstIndex, index } };
    }
    case 'restored':
      if (state.kind === 'replicated') return state;
      return { kind: 'replaying', seen: seenIn(event.firstIndex, seen) };
    case 'admitted':
      if (state.kind === 'replicated') return state;
      return { kind: 'replicated', seen, admission: event.index };
    case 'stopped':
      return isReadable(state, event.appliedIndex) ? { kind: 'kept' } : { kind: 'missing', seen };
    case 'followed':
      return { kind: 'kept' };
    case 'discarded':
      return NO_STATE;
    default:
      return unreachable(event);
  }
}

/** Whether the application may read the state. A first snapshot may be older than a former guest's own writes. */
export function isReadable(state: LocalState, appliedIndex: LogIndex): boolean {
  return state.kind === 'kept' || (state.kind === 'replicated' && appliedIndex >= state.seen.index);
}

/** The last index that is history to this instance: entries up to it are replayed, and are no news. */
export function pastIndex(state: LocalState): LogIndex {
  if (state.kind !== 'replicated') return Number.POSITIVE_INFINITY;
  return Math.max(state.admission, state.seen.index);
}

/** What was seen in another cluster is lost with it, and can't be waited for. */
function seenIn(firstIndex: LogIndex, seen: Seen): Seen {
  return seen.firstIndex === firstIndex ? seen : NOTHING_SEEN;
}
