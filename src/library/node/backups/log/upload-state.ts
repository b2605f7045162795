// The states of the uploader (uploader.ts), and the pure function that changes them.

import { unreachable } from '../../../../core/engine/raft/assert.ts';
import type { LogIndex } from '../../../../core/engine/raft/types.ts';
import type { LogPoint } from './chain.ts';
import type { ChainCheck } from './chain-check.ts';
import type { UploadQueue } from './upload-queue.ts';

/** A chain to which this node adds segments. */
export interface OpenChain {
  readonly queue: UploadQueue;
  readonly check: ChainCheck;
}

interface Attempts {
  /** The time of the next upload or retry. */
  readonly dueAt: number;
  /** The last error, and the number of attempts that have failed in a row. */
  readonly failure: { readonly text: string; readonly count: number } | null;
}

type Phase =
  /** The next attempt looks for the end of the cluster's chain, or begins another chain. */
  | { readonly is: 'seeking' }
  /** The same, but it lists the whole chain. `lacked` are stored points that this node has not applied. */
  | { readonly is: 'doubting'; readonly lacked: readonly LogPoint[] }
  /** The segments of a new chain can be restored only once a backup has the index `from`. */
  | {
      readonly is: 'awaitingBackup';
      readonly chain: OpenChain;
      readonly from: LogIndex;
      readonly since: number;
    }
  | { readonly is: 'continuing'; readonly chain: OpenChain };

export type UploadState = Attempts & Phase;

export type UploadEvent =
  | { readonly kind: 'resumed'; readonly chain: OpenChain }
  | { readonly kind: 'begun'; readonly chain: OpenChain; readonly from: LogIndex }
  | { readonly kind: 'backupSaved'; readonly index: LogIndex }
  | { readonly kind: 'doubted'; readonly lacked: readonly LogPoint[] }
  | { readonly kind: 'failed'; readonly text: string }
  /** `interrupted`: the queue can't take the next entries. */
  | { readonly kind: 'uploading' | 'succeeded' | 'interrupted' | 'notLeader' };

export const FIRST_UPLOAD_STATE: UploadState = { is: 'seeking', dueAt: 0, failure: null };

const UPLOAD_EVERY_MS = 3000;
const RETRY_MS = { first: 1000, max: 15_000 };

export function stepUpload(state: UploadState, event: UploadEvent, now: number): UploadState {
  const { dueAt, failure } = state;
  const enter = (phase: Phase): UploadState => ({ ...phase, dueAt, failure });
  switch (event.kind) {
    case 'resumed':
      return enter({ is: 'continuing', chain: event.chain });
    case 'begun':
      return enter({ is: 'awaitingBackup', chain: event.chain, from: event.from, since: now });
    case 'backupSaved':
      return state.is === 'awaitingBackup' && event.index >= state.from
        ? enter({ is: 'continuing', chain: state.chain })
        : state;
    case 'doubted':
      return enter({ is: 'doubting', lacked: event.lacked });
    case 'interrupted':
      return enter({ is: 'seeking' });
    case 'notLeader':
      return { is: 'seeking', dueAt, failure: null };
    case 'uploading':
      return { ...state, dueAt: now + UPLOAD_EVERY_MS };
    case 'succeeded':
      return { ...state, failure: null };
    case 'failed': {
      const count = failure?.count ?? 0;
      const pauseMs = Math.min(RETRY_MS.first * 2 ** count, RETRY_MS.max);
      return { ...state, dueAt: now + pauseMs, failure: { text: event.text, count: count + 1 } };
    }
    default:
      return unreachable(event);
  }
}

export function openChainOf(state: UploadState): OpenChain | null {
  return 'chain' in state ? state.chain : null;
}

/** Whether the leader should make an attempt now. A full segment does not wait, unless the store fails. */
export function isAttemptDue(state: UploadState, now: number): boolean {
  const queue = openChainOf(state)?.queue;
  if (state.failure !== null || queue === undefined) return now >= state.dueAt;
  return queue.fillsSegment || (queue.hasChanges && now >= state.dueAt);
}
