// The encoded outcome of a command: a tag byte, followed by the result or the refusal. Every node produces the same
// bytes at the same index. Sessions cache them, so a retried command gets its original reply, and each caller decodes
// its own copy.
//
// apply() refuses a command by throwing, which is part of the state machine's logic and the same on all nodes. A
// built-in or system error is different: it indicates a bug in apply(), which may have made only half of its changes.

import {
  KontikiError,
  messageOf,
  type Outcome,
  recogniseCopies,
} from '../../../core/base/errors.ts';
import type { Codec } from '../../../core/base/json-codec.ts';
import { jsonCodec, jsonTextOf } from '../../../core/base/json-codec.ts';
import { IN_HEAP_BYTES_MAX, utf8Of } from '../../../core/base/utf8.ts';
import type { ReplyCodec } from '../../../core/engine/driver/driver-types.ts';
import type { LogIndex, NodeId } from '../../../core/engine/raft/types.ts';
import type { Fence } from '../../../shared/coordination/locks/lock-table.ts';

const RESULT = 0;
const RESULT_PREFIX = String.fromCharCode(RESULT);
const REFUSED = 1;
const RESULT_UNENCODABLE = 2;
const SKIPPED = 3;
const ANNOUNCEMENT = 4;
const LOCK_LOST = 5;
const COORDINATION_RESULT = 6;
/** Followed by the reply to the first command with the same idempotency key. */
const REPEATED = 7;
const KEY_REUSED = 8;
const TYPE_NOT_SHARED = 9;
const KEY_SPENT = 10;
const COORDINATION_PREFIX = String.fromCharCode(COORDINATION_RESULT);
const ZERO = '0'.charCodeAt(0);
const EXACT_DIGITS_MAX = 15;
const NO_RESULT_REPLY = Uint8Array.of(RESULT);
const TRUE_REPLY = utf8Of('true', COORDINATION_PREFIX);

/** Built-in error classes, which indicate a bug. A user's subclass of one of them counts as a refusal. */
const BUILT_IN_ERRORS: ReadonlySet<string> = new Set([
  'AssertionError',
  'DOMException',
  'EvalError',
  'RangeError',
  'ReferenceError',
  'SyntaxError',
  'TypeError',
  'URIError',
]);

interface Refusal {
  readonly name: string;
  readonly message: string;
  /** The fields of the error that can be serialized. */
  readonly details: Record<string, unknown>;
}

/** The command was refused by apply(): `name` and `message` are those of the error that it threw. */
export class RefusedError extends KontikiError {
  /** The error's own fields, `code` for example. */
  readonly details: Readonly<Record<string, unknown>>;

  constructor({ name, message, details }: Refusal) {
    super('REFUSED', 'not-applied', message);
    this.name = name;
    this.message = message;
    this.details = details;
  }

  /** A refusal is recorded in the log, so its outcome is certain even if earlier attempts were not. */
  override withOutcome(_: Outcome): KontikiError {
    return this;
  }
}

recogniseCopies(RefusedError, 'RefusedError');

export function resultReply(result: unknown, codec: Codec<unknown>): Uint8Array {
  if (result === undefined && codec === jsonCodec) return NO_RESULT_REPLY;
  try {
    if (codec === jsonCodec) return utf8Of(jsonTextOf(result), RESULT_PREFIX);
    return tagged(RESULT, codec.encode(result));
  } catch (error) {
    return tagged(RESULT_UNENCODABLE, jsonCodec.encode(messageOf(error)));
  }
}

export function refusalReply(error: unknown): Uint8Array {
  const isError = error instanceof Error;
  const name = isError ? textOf(() => error.name) : 'Error';
  const message =
    isError || typeof error === 'string' ? textOf(() => messageOf(error)) : show(error);
  return tagged(REFUSED, jsonCodec.encode({ name, message, details: detailsOf(error) }));
}

/** Reads a property of a thrown value safely: any value may be thrown, and its getters may throw too. */
function textOf(get: () => unknown): string {
  try {
    return String(get());
  } catch {
    return 'Error';
  }
}

export const SKIPPED_REPLY = Uint8Array.of(SKIPPED);
/** The reply to an announcement, which has no result. */
export const ANNOUNCEMENT_REPLY = Uint8Array.of(ANNOUNCEMENT);

export const KEY_REUSED_REPLY = Uint8Array.of(KEY_REUSED);
export const KEY_SPENT_REPLY = Uint8Array.of(KEY_SPENT);

export function repeatedReply(first: Uint8Array): Uint8Array {
  return tagged(REPEATED, first);
}

export function notSharedReply(type: string, lacking: readonly NodeId[]): Uint8Array {
  return tagged(TYPE_NOT_SHARED, jsonCodec.encode([type, lacking]));
}

export function isNotShared(reply: Uint8Array): boolean {
  return reply[0] === TYPE_NOT_SHARED;
}

/** The reply of an instance that lacks the type of a command which the others have applied. */
export const MISSED_REPLY = tagged(
  RESULT_UNENCODABLE,
  jsonCodec.encode("this replica's program lacks its type"),
);

/** Whether apply() has refused the command. */
export function isRefusal(reply: Uint8Array): boolean {
  return reply[0] === REFUSED;
}

/** The reply to the first command with the same idempotency key, or else the reply itself. */
export function firstReply(reply: Uint8Array): Uint8Array {
  return reply[0] === REPEATED ? reply.subarray(1) : reply;
}

export function lockLostReply({ name }: Fence): Uint8Array {
  return tagged(LOCK_LOST, jsonCodec.encode(name));
}

/** The reply to a lock, map or schedule command. */
export function coordinationReply(answer: number | boolean | number[]): Uint8Array {
  return answer === true ? TRUE_REPLY : utf8Of(jsonTextOf(answer), COORDINATION_PREFIX);
}

/** Decodes the result, or throws a KontikiError if the command has none. */
export function readReply(reply: Uint8Array, codec: Codec<unknown>): unknown {
  if (reply === TRUE_REPLY) return true;
  if (reply === NO_RESULT_REPLY) return undefined;
  const number = reply[0] === RESULT && codec === jsonCodec ? naturalNumberIn(reply) : null;
  if (number !== null) return number;
  // A view would move a small array out of V8's heap.
  const content = reply.length <= IN_HEAP_BYTES_MAX ? reply.slice(1) : reply.subarray(1);
  switch (reply[0]) {
    case RESULT:
      // Another codec may return a view, through which the caller could change the session's cached reply.
      return codec.decode(codec === jsonCodec ? content : new Uint8Array(content));
    case REFUSED:
      throw new RefusedError(jsonCodec.decode(content) as Refusal);
    case RESULT_UNENCODABLE:
      throw resultLost(jsonCodec.decode(content) as string);
    case ANNOUNCEMENT:
      return undefined;
    case COORDINATION_RESULT:
      return jsonCodec.decode(content);
    case LOCK_LOST:
      throw lockLost(jsonCodec.decode(content) as string);
    case REPEATED:
      return readReply(content, codec);
    case TYPE_NOT_SHARED:
      throw notSharedError(jsonCodec.decode(content) as [string, NodeId[]]);
    case KEY_REUSED:
      throw keyReusedError();
    case KEY_SPENT:
      throw keySpentError();
    default:
      throw skippedError();
  }
}

/** Counts and ids are common results, and need no JSON parser. Returns null for any other result. */
function naturalNumberIn(reply: Uint8Array): number | null {
  if (reply.length === 1 || reply.length > 1 + EXACT_DIGITS_MAX) return null;
  let number = 0;
  for (let i = 1; i < reply.length; i++) {
    const digit = reply[i]! - ZERO;
    if (digit < 0 || digit > 9) return null;
    number = 10 * number + digit;
  }
  return number;
}

/** Whether apply() accepted the command, so that it belongs in changes(). */
export function tookEffect(reply: Uint8Array): boolean {
  return reply[0] === RESULT || reply[0] === RESULT_UNENCODABLE;
}

/** The part of a reply that nodes compare. Another release of the program, Node or SQLite may word an error differently. */
export function withoutWording(reply: Uint8Array): Uint8Array {
  const at = reply[0] === REPEATED ? 1 : 0;
  return reply[at] === REFUSED || reply[at] === RESULT_UNENCODABLE ? reply.slice(0, at + 1) : reply;
}

/** The result of a command that took effect; undefined if the result could not be encoded. */
export function resultOf(reply: Uint8Array, codec: Codec<unknown>): unknown {
  return reply[0] === RESULT ? readReply(reply, codec) : undefined;
}

/** Whether the error indicates a bug in apply() rather than a refusal. The command may then be half applied. */
export function isApplyBug(error: unknown): boolean {
  if (typeof error !== 'object' || error === null) return false;
  // A system call may fail on one node only, so its error can't count as a refusal.
  return BUILT_IN_ERRORS.has(error.constructor?.name) || 'syscall' in error;
}

/** Whether all nodes get this error. A failed system call may affect this node alone. */
export function failsOnAllNodes(error: unknown): boolean {
  return !('syscall' in (error as object));
}

export function applyBugMessage(error: unknown, index: LogIndex, command: unknown): string {
  const name = (error as object).constructor.name;
  const place = error instanceof Error ? (error.stack?.split('\n    at ')[1] ?? '') : '';
  const where = place === '' ? '' : ` (at ${place})`;
  return `apply() crashed at index ${index} with ${name}: ${messageOf(error)}${where}. The command: ${show(command)}.`;
}

export function applyBugError(text: string, index: LogIndex, cause: unknown): KontikiError {
  return stopError(text, index, cause);
}

export function undecodableError(error: unknown, index: LogIndex): KontikiError {
  if (error instanceof KontikiError && error.code === 'STORAGE_VERSION') return error;
  const text = `the command at index ${index} can't be decoded: ${messageOf(error)}.`;
  return stopError(`${text} All nodes must use the same command codec.`, index, error);
}

export function promiseError(index: LogIndex, command: unknown): KontikiError {
  const text =
    `apply() returned a promise at index ${index}, for the command ${show(command)}. ` +
    'An asynchronous apply() would change the state in a different order on each node. Make it synchronous, and do slow work before propose().';
  return stopError(text, index);
}

/** The cluster runs a newer program, whose state this one may misread. */
export class OutdatedError extends KontikiError {}

/** The error for a command that is newer than this node's state machine. Only an upgrade helps. */
export function tooNewError(index: LogIndex, version: number, known: number): KontikiError {
  const text = `the command at index ${index} has version ${version}, but this node's state machine supports versions up to ${known}. Upgrade the application on this node.`;
  return new OutdatedError('VERSION_AHEAD', 'unknown', text);
}

/** The error for a command that stops every node, with advice on how to recover. */
function stopError(text: string, index: LogIndex, cause?: unknown): KontikiError {
  const advice = `No data is lost: fix the problem and restart the nodes. To skip this command instead, start all nodes with skipCommands: [${index}].`;
  return new KontikiError('MACHINE_FAILED', 'unknown', `${text} ${advice}`, { cause });
}

function tagged(tag: number, content: Uint8Array): Uint8Array {
  const reply = new Uint8Array(1 + content.length);
  reply[0] = tag;
  reply.set(content, 1);
  return reply;
}

/** Copies the error's own fields, except those that can't be read or serialized. */
function detailsOf(error: unknown): Record<string, unknown> {
  const details: Record<string, unknown> = {};
  if (typeof error !== 'object' || error === null) return details;
  for (const name of Object.keys(error)) {
    if (name === 'name' || name === 'message' || name === 'stack') continue;
    try {
      const value = (error as Record<string, unknown>)[name];
      jsonCodec.encode(value);
      details[name] = value;
    } catch {}
  }
  return details;
}

function resultLost(why: string): KontikiError {
  const text = `the command was applied, but its result can't be encoded: ${why}.`;
  return new KontikiError('INVALID_RESULT', 'unknown', text);
}

function lockLost(name: string): KontikiError {
  const text = `the command is fenced by the lock ${show(name)}, which its proposer no longer holds.`;
  return new KontikiError('LOCK_LOST', 'not-applied', text);
}

export function keySpentError(): KontikiError {
  const text =
    'the idempotency key was already used, and the result of that call is no longer kept. This call has changed nothing. Read the state to learn the outcome of the first one.';
  return new KontikiError('KEY_REUSED', 'unknown', text);
}

export function keyReusedError(): KontikiError {
  const text =
    'the idempotency key was already used for a different command. Use a new key for each request, and send the same command in each retry.';
  return new KontikiError('KEY_REUSED', 'not-applied', text);
}

function notSharedError([type, lacking]: [string, NodeId[]]): KontikiError {
  const text = `the program on node ${lacking.join(', ')} has no command of the type ${show(type)}. Try again when all nodes have it. To rename a command, keep both names for one release.`;
  return new KontikiError('VERSION_AHEAD', 'not-applied', text);
}

export function missingTypeError(index: LogIndex, type: string): KontikiError {
  return stopError(
    `the cluster has accepted the command at index ${index}, but this program lacks its type ${show(type)}.`,
    index,
  );
}

function skippedError(): KontikiError {
  const text = 'the command crashed apply() and is skipped on all nodes (skipCommands).';
  return new KontikiError('COMMAND_SKIPPED', 'not-applied', text);
}

const TEXT_MAX = 200;

/** Formats a command for a message, truncated to TEXT_MAX characters. */
export function show(command: unknown): string {
  let text: string;
  try {
    text = new TextDecoder().decode(jsonCodec.encode(command)) || 'undefined';
  } catch {
    text = String(command);
  }
  return text.length > TEXT_MAX ? `${text.slice(0, TEXT_MAX)}...` : text;
}

export function isPromise(result: unknown): result is PromiseLike<unknown> {
  try {
    return typeof (result as { then?: unknown } | null | undefined)?.then === 'function';
  } catch {
    // A result whose `then` getter throws is no promise.
    return false;
  }
}

/** The codec for replies, which passes them through because the machine's replies are bytes already. */
export const REPLIES: ReplyCodec = { encode: reply => reply as Uint8Array, decode: bytes => bytes };
