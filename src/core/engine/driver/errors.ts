// Turns refusals of the core and failures of storage, transport and state machine into KontikiErrors.

import { causesOf, type ErrorCode, KontikiError, messageOf } from '../../base/errors.ts';
import { hasCode } from '../../base/files.ts';
import { AssertionError } from '../raft/assert.ts';
import type { RefusalReason } from '../raft/messages.ts';
import { RemovedError } from '../storage/data-loss-marker.ts';
import { StorageError } from '../storage/log-store.ts';
import { TransportError } from '../wire/transport.ts';

/** A command failed after changing part of the state. After reset() the machine skips that command. */
export class HalfAppliedError extends KontikiError {}

/** The node stops for a fault that its next start finds again, so its data needs no marker. */
export class StandingError extends KontikiError {
  constructor({ code, outcome, text, cause }: KontikiError) {
    super(code, outcome, text, { cause });
  }
}

/** The state machine and the log of one data directory come from different histories. */
export class MixedHistoriesError extends KontikiError {}

/** The state machine has data, but the log and the identity file are lost. */
export class LostLogError extends KontikiError {}

/** An automatic repair has failed. Its cause is the error that kept the node from starting. */
export class NotRepairedError extends KontikiError {}

/** Whether the node has stopped, or refuses to start, because it was removed from its cluster. */
export function isRemoval(error: unknown): boolean {
  return causesOf(error).some(
    cause =>
      cause instanceof RemovedError || (cause instanceof KontikiError && cause.code === 'REMOVED'),
  );
}

const REFUSALS: Record<RefusalReason, readonly [ErrorCode, string]> = {
  noLeader: [
    'NO_LEADER',
    'no leader is known. Try again; if this persists, check that a majority is running',
  ],
  notLeader: ['NOT_LEADER', 'this node is not the leader. Try again, or ask the leader'],
  overloaded: [
    'OVERLOADED',
    'too many commands are waiting to be committed. Try again after a short pause',
  ],
  transferring: ['TRANSFER_IN_PROGRESS', 'leadership is being handed over. Try again at once'],
  tooLarge: ['TOO_LARGE', 'the command exceeds the maximum size of a log entry. Split it'],
  changeInProgress: [
    'MEMBERSHIP_IN_PROGRESS',
    'another membership change is in progress. Try again once it is done',
  ],
  notReady: [
    'MEMBERSHIP_NOT_READY',
    'the leader has not committed an entry of its own term yet. Try again in a moment',
  ],
  configMismatch: [
    'MEMBERSHIP_CONFLICT',
    'the configuration changed since you read it. Read report() again and retry',
  ],
  invalidChange: [
    'MEMBERSHIP_INVALID',
    'the change gives an invalid configuration: it removes a node that is not a member, leaves no voter, or changes ' +
      'one node twice. report() lists the members',
  ],
  learnerBehind: [
    'MEMBERSHIP_LEARNER_BEHIND',
    'the learner is too far behind to become a voter. Try again when it has caught up',
  ],
  stopped: ['STOPPED', 'the node is stopped'],
};

/** The error for a request that the core has refused. Refusals are definite: nothing was appended and nothing will be. */
export function refusalError(reason: RefusalReason): KontikiError {
  const [code, text] = REFUSALS[reason];
  return new KontikiError(code, 'not-applied', `${text}.`);
}

const STORAGE_CODES: Record<StorageError['code'], ErrorCode> = {
  LOCKED: 'STORAGE_LOCKED',
  IDENTITY_MISMATCH: 'STORAGE_MISMATCH',
  CORRUPT: 'STORAGE_CORRUPT',
  UNSUPPORTED_VERSION: 'STORAGE_VERSION',
  LOST: 'STORAGE_LOST',
  FULL: 'STORAGE_FULL',
  DENIED: 'STORAGE_DENIED',
  IO: 'STORAGE_FAILED',
};

/** Wraps an error from storage in a KontikiError, with the original as its cause. A failed assertion is no fault of the disk. */
export function storageError(error: unknown): KontikiError {
  if (error instanceof KontikiError) return error;
  if (error instanceof AssertionError) return internalError(error);
  const code = error instanceof StorageError ? STORAGE_CODES[error.code] : machineDiskCode(error);
  return new KontikiError(code, 'unknown', messageOf(error), { cause: error });
}

/** Wraps an error that kept the node from starting in a KontikiError. */
export function startError(error: unknown): KontikiError {
  if (error instanceof KontikiError) return error;
  if (error instanceof StorageError || diskProblemOf(error) !== null) return storageError(error);
  const code =
    error instanceof TransportError ? 'TRANSPORT_FAILED' : (fileCode(error) ?? 'INTERNAL');
  return new KontikiError(code, 'not-applied', messageOf(error), { cause: error });
}

/** The code for a failed system call on a file; null for any other error. */
function fileCode(error: unknown): ErrorCode | null {
  const { code, syscall, path } = (error ?? {}) as Record<string, unknown>;
  // The error of a write or a sync names no path.
  const isOfDisk = path !== undefined || hasCode(error, 'ENOSPC', 'EDQUOT', 'EIO');
  if (syscall === undefined || !isOfDisk) return null;
  if (code === 'ENOSPC' || code === 'EDQUOT') return 'STORAGE_FULL';
  const isDenied = code === 'EACCES' || code === 'EPERM' || code === 'EROFS';
  return isDenied ? 'STORAGE_DENIED' : 'STORAGE_FAILED';
}

/** An unexpected exception: a broken assumption, or a caller's callback that threw. */
export function internalError(error: unknown): KontikiError {
  if (error instanceof KontikiError) return error;
  // A read's callback runs within the driver's turn, and may meet a failure of the machine's disk.
  if (diskProblemOf(error) !== null) return storageError(error);
  const text = `${messageOf(error)}. The node has stopped: please report this with the stack.`;
  return new KontikiError('INTERNAL', 'unknown', text, { cause: error });
}

/** The error for calls on a node that has lost its state and waits for a snapshot (docs/adr/0020). */
export function lacksStateError(): KontikiError {
  const text =
    'this node has lost its state, and is fetching it from the leader. Ask another node.';
  return new KontikiError('NO_LEADER', 'not-applied', text);
}

/** The `diskProblem` of a state machine's error, which says that its own disk has failed (see Machine.apply). */
export function diskProblemOf(error: unknown): keyof typeof DISK_CODES | null {
  const { diskProblem } = (error ?? {}) as { diskProblem?: unknown };
  const isKnown = typeof diskProblem === 'string' && Object.hasOwn(DISK_CODES, diskProblem);
  return isKnown ? (diskProblem as keyof typeof DISK_CODES) : null;
}

const DISK_CODES = {
  full: 'STORAGE_FULL',
  failed: 'STORAGE_FAILED',
  damaged: 'STORAGE_CORRUPT',
  denied: 'STORAGE_DENIED',
  version: 'STORAGE_VERSION',
} as const satisfies Record<string, ErrorCode>;

function machineDiskCode(error: unknown): ErrorCode {
  return DISK_CODES[diskProblemOf(error) ?? 'failed'];
}

/** Wraps an error that the state machine threw while it applied a batch. */
export function machineError(error: unknown): KontikiError {
  if (error instanceof KontikiError) return error;
  if (diskProblemOf(error) !== null) return storageError(error);
  const text = `the state machine threw while applying: ${messageOf(error)}. The node has stopped.`;
  return new KontikiError('MACHINE_FAILED', 'unknown', text, { cause: error });
}
