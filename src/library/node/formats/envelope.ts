// The format of a log entry's data, which holds either a user's command or an internal command. A user's command is
// stored as its codec encoded it, unless it needs one of these envelopes:
//
//     1 0 command              a command whose own first byte is 1
//     1 1 version command      a command that needs this version of the state machine
//     1 2 json                 an internal command, never passed to the user's state machine
//     1 3 fence command        applied only while the proposer holds a lock; may contain another envelope
//     1 4 trace command        proposed with a trace context; may contain another envelope
//     1 5 time seed command    with the proposer's time and a random seed; may contain another envelope
//     1 6 key command          applied once for its idempotency key; contains the envelope 5, 9 or 11
//     1 7 command              a lock command in binary form (lock-command-codec.ts)
//     1 8 alone json           a command of the write lock (node/transactions); `alone` is 1 if it needs a batch of its own
//     1 9 time seed command    as the envelope 5, with a seed of 128 bits (stamp.ts)
//     1 10 time command        a direct command: a write of the transaction engine without the write lock
//     1 11 time seed command   as the envelope 9, with the rules of cluster format 14 (stamp.ts)

import { KontikiError } from '../../../core/base/errors.ts';
import { jsonCodec } from '../../../core/base/json-codec.ts';
import { newerData } from '../../../core/base/newer-data.ts';
import { Slab } from '../../../core/base/slab.ts';
import { utf8Of } from '../../../core/base/utf8.ts';
import type { LogIndex, NodeId } from '../../../core/engine/raft/types.ts';
import { ByteReader, ByteWriter } from '../../../core/engine/wire/bytes.ts';
import type { CoordinationCommand } from '../../../shared/coordination/host.ts';
import type { Fence } from '../../../shared/coordination/locks/lock-table.ts';
import { isKnownKind } from './internal-commands.ts';
import { readLockCommand, writeLockCommand } from './lock-command-codec.ts';
import { GUARDED_FORMAT, type Stamp } from './stamp.ts';
import type { ComparisonCommand, SchemaCommand, TypesCommand } from './table-commands.ts';

/** The first byte of an envelope. No JSON text starts with it. */
const ENVELOPE = 1;
const PLAIN = 0;
const VERSIONED = 1;
const INTERNAL = 2;
const FENCED = 3;
const TRACED = 4;
const STAMPED = 5;
const KEYED = 6;
const LOCK = 7;
const TRANSACTION = 8;
const WIDE_STAMPED = 9;
const DIRECT = 10;
const GUARDED_STAMPED = 11;
/** The header of an internal command as text, to be encoded together with its JSON. */
export const INTERNAL_PREFIX = String.fromCharCode(ENVELOPE, INTERNAL);
const SCHEMA_PREFIX = utf8Of('{"kind":"schema"', INTERNAL_PREFIX);

const TRACEPARENT = /^[0-9a-f]{2}-[0-9a-f]{32}-[0-9a-f]{16}-[0-9a-f]{2}$/;
const TRACESTATE_LENGTH_MAX = 512;
const KEY_LENGTH_MAX = 255;

/** A scratch buffer for the header of an envelope. */
const header = new ByteWriter();
const slab = new Slab();

export type InternalCommand =
  | Announcement
  | CoordinationCommand
  | {
      readonly kind: 'compare';
      readonly cluster: number;
      readonly order: ComparisonCommand;
      readonly isLasting?: true;
    }
  | { readonly kind: 'types'; readonly order: TypesCommand }
  /** Only instances read these (instances/agreement). */
  | { readonly kind: 'agree'; readonly order: { readonly do: string } }
  | { readonly kind: 'schema'; readonly order: SchemaCommand };

/** An internal command by which a node reports its version or takes part in the divergence check. */
export type Announcement =
  /** A node runs a state machine of this version. */
  | { readonly kind: 'version'; readonly node: NodeId; readonly version: number }
  /** Ends a window of commands whose results are to be compared. */
  | { readonly kind: 'mark' }
  /** One checksum over all results in the window that ends at the index `mark`. */
  | Report<'digest', { readonly hash: number }>
  /** One checksum per result, to find the first difference (result-checksums.ts). `mark` is 0 for a partial window. */
  | Report<
      'answers',
      {
        readonly hashes: Uint8Array;
        readonly indexes?: Uint8Array;
        readonly since?: LogIndex;
        /** Whether the checksums were saved by an earlier process of the node. */
        readonly isKept?: boolean;
      }
    >;

type Report<Kind extends string, Content> = Content & {
  readonly kind: Kind;
  readonly node: NodeId;
  readonly version: number;
  readonly mark: LogIndex;
  readonly ignoresWording?: true;
  readonly ignoresOrder?: true;
};

/** The W3C Trace Context headers, in the form that OpenTelemetry's carriers use. */
export interface TraceContext {
  /** `00-<trace id>-<span id>-<flags>` */
  readonly traceparent?: string;
  readonly tracestate?: string;
}

/** A command for the user's machine. */
export interface UserCommand {
  readonly note: null;
  readonly version: number;
  readonly command: Uint8Array;
  /** The lock that must be held for the command to apply; null for an unfenced command. */
  readonly fence: Fence | null;
  readonly trace?: TraceContext;
  readonly stamp?: Stamp;
  /** The idempotency key. A command that has one also has a stamp. */
  readonly key?: string;
  /** The command is for the table of transactions, and not for the machine's apply(). */
  readonly isTransaction?: true;
  /** The proposer's time. Only a direct command has it. */
  readonly directAt?: number;
}

/** The decoded data of a log entry. */
export type Content = UserCommand | { readonly note: InternalCommand };

export function internalCommandData(note: InternalCommand): Uint8Array {
  return framed(jsonCodec.encode(note), writer => writer.u8(INTERNAL));
}

/** Encodes a command in its binary form. Returns null if it has none. */
export function binaryCommandData(note: InternalCommand): Uint8Array | null {
  if (note.kind !== 'lock') return null;
  header.reset();
  header.u8(ENVELOPE);
  header.u8(LOCK);
  return writeLockCommand(header, note.order) ? slab.copyOf(header.view()) : null;
}

/** Wraps an encoded command if necessary. Every state machine supports version 1, so that version is not stored. */
export function commandData(command: Uint8Array, version: number): Uint8Array {
  if (version === 1 && command[0] !== ENVELOPE) return command;
  return framed(command, writer => {
    writer.u8(version === 1 ? PLAIN : VERSIONED);
    if (version !== 1) writer.varint(version);
  });
}

/** Adds a fence to the output of commandData(). */
export function fencedData(data: Uint8Array, { name, token }: Fence): Uint8Array {
  if (!Number.isSafeInteger(token)) {
    const text = 'lock must be what lock() resolves to: `const lock = await node.lock(name)`.';
    throw new KontikiError('INVALID_OPTION', 'not-applied', text);
  }
  return framed(data, writer => {
    writer.u8(FENCED);
    writer.varint(token);
    writer.bytes(jsonCodec.encode(name));
  });
}

/** Adds a stamp to the output of commandData(). */
export function stampedData(data: Uint8Array, stamp: Stamp): Uint8Array {
  const { time, seed, extraSeed, format } = stamp;
  const wide = format === undefined ? WIDE_STAMPED : GUARDED_STAMPED;
  return framed(data, writer => {
    writer.u8(extraSeed === undefined ? STAMPED : wide);
    writer.varint(time);
    writer.u32(seed);
    for (const word of extraSeed ?? []) writer.u32(word);
  });
}

/** The command in the data, if its stamp has no `format`. */
export function withUnguardedStamp(data: Uint8Array): UserCommand | null {
  if (!isStamped(data) || data[1] === GUARDED_STAMPED || isTransaction(data)) return null;
  const content = contentOf(data) as UserCommand;
  return content.stamp !== undefined && content.stamp.format === undefined ? content : null;
}

/** Encodes a user's command again, with another stamp. */
export function restampedData(content: UserCommand, stamp: Stamp): Uint8Array {
  const { command, version, key, fence, trace } = content;
  const stamped = stampedData(commandData(command, version), stamp);
  const keyed = key === undefined ? stamped : keyedData(stamped, key);
  return tracedData(fence === null ? keyed : fencedData(keyed, fence), trace);
}

export function transactionData(command: Uint8Array, runsAlone: boolean): Uint8Array {
  return framed(command, writer => {
    writer.u8(TRANSACTION);
    writer.u8(runsAlone ? 1 : 0);
  });
}

export function directData(command: Uint8Array, time: number): Uint8Array {
  return framed(command, writer => {
    writer.u8(DIRECT);
    writer.varint(time);
  });
}

export function isDirectCommand(data: Uint8Array): boolean {
  return data[0] === ENVELOPE && data[1] === DIRECT;
}

/** Whether a durable machine must get the command as a batch of its own. A table rebuild needs a whole transaction of SQLite. */
export function runsAlone(data: Uint8Array): boolean {
  if (isTransaction(data)) return data[2] === 1;
  return data[1] === INTERNAL && SCHEMA_PREFIX.every((byte, i) => data[i] === byte);
}

export function isTransaction(data: Uint8Array): boolean {
  return data[0] === ENVELOPE && data[1] === TRANSACTION;
}

export function checkKey(key: string): void {
  if (typeof key !== 'string' || key === '' || key.length > KEY_LENGTH_MAX) {
    const text = `key must be a string of 1 to ${KEY_LENGTH_MAX} characters.`;
    throw new KontikiError('INVALID_OPTION', 'not-applied', text);
  }
}

/** Adds an idempotency key to the output of stampedData(). */
export function keyedData(data: Uint8Array, key: string): Uint8Array {
  checkKey(key);
  return framed(data, writer => {
    writer.u8(KEYED);
    writer.bytes(jsonCodec.encode(key));
  });
}

/** Adds a trace context to a command's data. An invalid trace is left out: tracing must not make a command fail. */
export function tracedData(data: Uint8Array, trace: TraceContext | undefined): Uint8Array {
  if (!trace) return data;
  const { traceparent = '', tracestate = '' } = trace;
  if (!TRACEPARENT.test(traceparent)) return data;
  const isState = typeof tracestate === 'string' && tracestate.length <= TRACESTATE_LENGTH_MAX;
  const kept = isState && tracestate !== '' ? { traceparent, tracestate } : { traceparent };
  return framed(data, writer => {
    writer.u8(TRACED);
    writer.bytes(jsonCodec.encode(kept));
  });
}

export function contentOf(data: Uint8Array): Content {
  if (data[0] !== ENVELOPE) return { note: null, version: 1, command: data, fence: null };
  const reader = new ByteReader(data);
  reader.u8();
  const kind = reader.u8();
  if (kind === LOCK) return { note: decodeLockCommand(reader) };
  if (kind === FENCED) return fencedContent(data, reader);
  if (kind === TRACED) return tracedContent(data, reader);
  if (kind === STAMPED)
    return wrapped(data, reader, { stamp: { time: reader.varint(), seed: reader.u32() } });
  if (kind === WIDE_STAMPED || kind === GUARDED_STAMPED) {
    const time = reader.varint();
    const seed = reader.u32();
    const extraSeed = [reader.u32(), reader.u32(), reader.u32()] as const;
    const stamp: Stamp =
      kind === WIDE_STAMPED
        ? { time, seed, extraSeed }
        : { time, seed, extraSeed, format: GUARDED_FORMAT };
    return wrapped(data, reader, { stamp });
  }
  if (kind === KEYED)
    return wrapped(data, reader, { key: jsonCodec.decode(reader.bytes()) as string });
  if (kind === TRANSACTION)
    return { note: null, version: 1, command: data.subarray(3), fence: null, isTransaction: true };
  if (kind === DIRECT) {
    const directAt = reader.varint();
    const command = reader.raw(reader.remaining);
    return { note: null, version: 1, command, fence: null, isTransaction: true, directAt };
  }
  if (kind > GUARDED_STAMPED) throw newerCommand(`kind ${kind}`);
  const version = kind === VERSIONED ? reader.varint() : 1;
  const rest = data.subarray(data.length - reader.remaining);
  if (kind !== INTERNAL) return { note: null, version, command: rest, fence: null };
  return { note: decodeInternalCommand(rest) };
}

function decodeInternalCommand(bytes: Uint8Array): InternalCommand {
  const note = jsonCodec.decode(bytes) as InternalCommand;
  if (!isKnownKind(note.kind)) throw newerCommand(`the kind '${note.kind}'`);
  return note;
}

function decodeLockCommand(reader: ByteReader): InternalCommand {
  const order = readLockCommand(reader);
  if (order === null) throw newerCommand('this kind for locks');
  return { kind: 'lock', order };
}

/** The error for an unknown kind of command. A replica that skipped the command would diverge from the others. */
function newerCommand(kind: string): KontikiError {
  const text = newerData('a command in the log', `this release has no commands of ${kind}`);
  return new KontikiError('STORAGE_VERSION', 'unknown', `${text}.`);
}

/** Decodes an internal command. Returns null for a user's command. */
export function internalCommandOf(data: Uint8Array): InternalCommand | null {
  return isInternal(data) ? contentOf(data).note : null;
}

export function isInternal(data: Uint8Array): boolean {
  return data[0] === ENVELOPE && (data[1] === INTERNAL || data[1] === LOCK);
}

/** Whether the data is a user's command with a version above 1. */
export function isVersionedCommand(data: Uint8Array): boolean {
  return data[0] === ENVELOPE && !isInternal(data) && (contentOf(data) as UserCommand).version > 1;
}

export function isStamped(data: Uint8Array): boolean {
  if (data[0] !== ENVELOPE || data[1]! < FENCED || data[1] === LOCK || isDirectCommand(data))
    return false;
  return data[1]! >= STAMPED || (contentOf(data) as UserCommand).stamp !== undefined;
}

function fencedContent(data: Uint8Array, reader: ByteReader): UserCommand {
  const token = reader.varint();
  const name = jsonCodec.decode(reader.bytes()) as string;
  return wrapped(data, reader, { fence: { name, token } });
}

function tracedContent(data: Uint8Array, reader: ByteReader): UserCommand {
  return wrapped(data, reader, { trace: jsonCodec.decode(reader.bytes()) as TraceContext });
}

/** The command that follows the reader's position, with the fields of its envelope. */
function wrapped(data: Uint8Array, reader: ByteReader, fields: Partial<UserCommand>): UserCommand {
  const inner = contentOf(data.subarray(data.length - reader.remaining)) as UserCommand;
  return Object.assign(inner, fields);
}

function framed(content: Uint8Array, head: (writer: ByteWriter) => void): Uint8Array {
  header.reset();
  header.u8(ENVELOPE);
  head(header);
  return slab.copyOf(header.view(), content);
}

/**
 * Whether all nodes should learn of the command's commit at once. A node's next write is refused unless it has run on the
 * newest version of the write lock. A command that runs alone may block each node for long, so they apply it together.
 */
export function isUrgent(data: Uint8Array): boolean {
  return isTransaction(data) || runsAlone(data);
}
