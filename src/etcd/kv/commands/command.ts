// Applies log commands. A command is a tag byte followed by the client's request as received, so nothing is re-encoded
// on the way into the log.

import { newerData } from '../../../core/base/newer-data.ts';
import { Code, type ErrorStatus, etcdErrors } from '../../api/errors.ts';
import type { TxnRequest } from '../../api/kv.ts';
import {
  decodeCompactionRequest,
  decodeDeleteRangeRequest,
  decodePutRequest,
} from '../../api/kv-codec.ts';
import { decodeLeaseGrantRequest, decodeLeaseRevokeRequest } from '../../api/lease-codec.ts';
import { ProtoError } from '../../api/proto-error.ts';
import { ProtoReader } from '../../api/proto-reader.ts';
import type { DeleteRangeResult, PutResult, TxnResult } from '../../api/results.ts';
import { decodeTxnRequest } from '../../api/txn-codec.ts';
import { BackendError } from '../backend/backend.ts';
import { EMPTY } from '../bytes.ts';
import { type Job, runSlice } from '../job.ts';
import { ANSWER_TOO_LARGE, NO_RESPONSE, type ResponseBudget } from '../mvcc/response-budget.ts';
import type { RevisionResult, Store } from '../mvcc/store.ts';
import { type AppendResult, applyAppend } from './append.ts';
import { CommandTag } from './command-tag.ts';
import { applyClock, applyRenewal, itemsOf, type RenewResult } from './lease-commands.ts';
import { DeleteJob, deleteOne, RevokeJob } from './removal-jobs.ts';
import { isLongTxn, TxnJob } from './txn.ts';
import { checkDelete, checkPut } from './validate.ts';

export { CommandTag };

export interface LeaseGrantResult {
  readonly revision: number;
  readonly id: bigint;
  readonly ttl: number;
}

/** The answer to a command; isRefusal() tells an ErrorStatus from the others. */
export type CommandResult =
  | PutResult
  | DeleteRangeResult
  | TxnResult
  | LeaseGrantResult
  | AppendResult
  | RenewResult
  | RevisionResult
  | ErrorStatus;

export const MALFORMED: ErrorStatus = Object.freeze({
  code: Code.INTERNAL,
  text: 'etcdserver: malformed command',
});

// A shared reader. Safe for requests without nested messages, whose decoders leave no state in it.
const reader = new ProtoReader(EMPTY);

/** The command for a request as the client sent it. */
export function encodeCommand(tag: CommandTag, request: Uint8Array): Uint8Array {
  const command = new Uint8Array(1 + request.length);
  command[0] = tag;
  command.set(request, 1);
  return command;
}

/** A command that is applied in slices. It has written nothing before the first step(). */
export class LongCommand {
  readonly #store: Store;
  readonly #job: Job<CommandResult>;
  readonly #responseBudget: ResponseBudget;

  constructor(store: Store, job: Job<CommandResult>, responseBudget: ResponseBudget) {
    this.#store = store;
    this.#job = job;
    this.#responseBudget = responseBudget;
  }

  /** Applies one slice of the entry at `index`. Returns the result after the last slice, and null before. */
  step(budget: number, index = 0): CommandResult | null {
    const result = runSlice(this.#job, budget, `the command of entry ${index}`);
    if (result === null) return null;
    this.#store.endCommand();
    return answerOf(result, this.#responseBudget);
  }
}

/**
 * Applies one command, or returns a LongCommand if it touches more than `keysMax` keys. Throws only for a command type
 * of a later release. The effect on the store never depends on the response budget.
 */
export function applyCommand(
  store: Store,
  command: Uint8Array,
  keysMax: number,
  responseBudget: ResponseBudget,
): CommandResult | LongCommand {
  let result: CommandResult | LongCommand;
  try {
    result = dispatch(store, command, keysMax, responseBudget);
  } catch (error) {
    // Decoding comes before the first write, so nothing is left half done.
    if (error instanceof ProtoError) return MALFORMED;
    throw error;
  }
  if (result instanceof LongCommand) return result;
  store.endCommand();
  return answerOf(result, responseBudget);
}

function answerOf(result: CommandResult, responseBudget: ResponseBudget): CommandResult {
  return responseBudget.isWanted && responseBudget.isExceeded ? ANSWER_TOO_LARGE : result;
}

function dispatch(
  store: Store,
  command: Uint8Array,
  keysMax: number,
  responseBudget: ResponseBudget,
): CommandResult | LongCommand {
  const request = command.subarray(1);
  switch (command[0]) {
    case CommandTag.PUT:
      return applyPut(store, request, responseBudget);
    case CommandTag.DELETE_RANGE:
      return applyDeleteRange(store, request, keysMax, responseBudget);
    case CommandTag.TXN:
      return applyTxn(store, decodeTxnRequest(request), keysMax, responseBudget);
    case CommandTag.COMPACT:
      return store.compact(decodeCompactionRequest(request));
    case CommandTag.LEASE_GRANT:
      return applyLeaseGrant(store, request);
    case CommandTag.LEASE_REVOKE:
      return applyLeaseRevoke(store, decodeLeaseRevokeRequest(request).id, keysMax);
    case CommandTag.APPEND:
      return applyAppend(store, request);
    case CommandTag.LEASE_RENEW:
    case CommandTag.LEASE_CLOCK:
    case CommandTag.LEASE_EXPIRE:
      return applyLeaseTime(store, command[0], request, keysMax);
    case undefined:
      return MALFORMED;
    default:
      throw unknownKind(command[0]!);
  }
}

/** An unknown command stops the replica. Skipping what other members apply would make its state silently diverge. */
function unknownKind(tag: number): BackendError {
  const text = newerData('a command in the log', `this release has no commands of kind ${tag}`);
  return new BackendError(text, { diskProblem: 'version' });
}

function applyPut(
  store: Store,
  bytes: Uint8Array,
  responseBudget: ResponseBudget,
): PutResult | ErrorStatus {
  reader.reset(bytes);
  const request = decodePutRequest(reader);
  return checkPut(request) ?? store.checkPutState(request) ?? store.put(request, responseBudget);
}

function applyDeleteRange(
  store: Store,
  bytes: Uint8Array,
  keysMax: number,
  responseBudget: ResponseBudget,
): DeleteRangeResult | ErrorStatus | LongCommand {
  const request = decodeDeleteRangeRequest(bytes);
  const error = checkDelete(request);
  if (error !== null) return error;
  if (request.rangeEnd.length === 0) return deleteOne(store, request, responseBudget);
  return runOrSlice(store, new DeleteJob(store, request, responseBudget), keysMax, responseBudget);
}

function applyTxn(
  store: Store,
  request: TxnRequest,
  keysMax: number,
  responseBudget: ResponseBudget,
): TxnResult | ErrorStatus | LongCommand {
  store.counts.txns++;
  const job = new TxnJob(store, store, request, responseBudget);
  const isLong = keysMax !== Infinity && isLongTxn(store, request, keysMax, responseBudget);
  return isLong ? new LongCommand(store, job, responseBudget) : job.step(Infinity)!;
}

function applyLeaseRevoke(
  store: Store,
  lease: bigint,
  keysMax: number,
): RevisionResult | ErrorStatus | LongCommand {
  if (!store.leases.has(lease)) return etcdErrors.leaseNotFound;
  store.counts.leasesRevoked++;
  return runOrSlice(store, new RevokeJob(store, lease), keysMax, NO_RESPONSE);
}

function runOrSlice<T extends CommandResult>(
  store: Store,
  job: Job<T> & { isLong(keysMax: number): boolean },
  keysMax: number,
  responseBudget: ResponseBudget,
): T | LongCommand {
  return job.isLong(keysMax) ? new LongCommand(store, job, responseBudget) : job.step(keysMax)!;
}

/** The proposer chooses the lease id. If each replica generated one, they would diverge. */
function applyLeaseGrant(store: Store, bytes: Uint8Array): LeaseGrantResult | ErrorStatus {
  const { id, ttl } = decodeLeaseGrantRequest(bytes);
  if (id === 0n) return MALFORMED;
  const refusal = store.leases.grant(id, ttl);
  if (refusal === null) store.counts.leasesGranted++;
  return refusal ?? { revision: store.revision, id, ttl };
}

function applyLeaseTime(
  store: Store,
  tag: CommandTag,
  request: Uint8Array,
  keysMax: number,
): RenewResult | RevisionResult | ErrorStatus | LongCommand {
  const items = itemsOf(request);
  if (items === null) return MALFORMED;
  if (tag === CommandTag.LEASE_RENEW) return applyRenewal(store, items);
  if (tag === CommandTag.LEASE_CLOCK) return applyClock(store, items[0]);
  if (!store.leases.isOver(items[0], items[1])) return { revision: store.revision };
  store.counts.leasesExpired++;
  return applyLeaseRevoke(store, items[0], keysMax);
}
