// The calls of a standby and their answers, which pass through mailboxes in the checkpoint store. Each message is the
// length of a JSON header, that header, and bytes. Releases that share a store read these, so the field names must not change.

import type { ErrorCode, Outcome } from '../../../core/base/errors.ts';
import type { LogIndex, NodeId, Term } from '../../../core/engine/raft/types.ts';
import { ByteReader, ByteWriter } from '../../../core/engine/wire/bytes.ts';
import type { Request } from '../calls/requests.ts';

/** The mailbox for the standbys' calls. Whichever instance leads takes them, so a call outlasts a takeover. */
export const CALLS_MAILBOX = 'calls';

/** The version that a client sends. It applies no commands, so it must hold none back. */
export const CLIENT_VERSION = Number.MAX_SAFE_INTEGER;

export function answersMailbox(standby: NodeId): string {
  return `answers-${standby}`;
}

export interface StandbyCall {
  readonly id: number;
  readonly request: Request;
  readonly timeoutMs: number;
}

export interface CallsHeader {
  readonly from: NodeId;
  /** The `commandVersion` of the standby's state machine. */
  readonly version: number;
  /** The newest cluster format that the standby reads. */
  readonly reads?: number;
  /** The standby has `finishUpgrade: false`. */
  readonly holdsUpgrade?: true;
  /** By the standby's wall clock. */
  readonly sentAt: number;
  readonly items: readonly StandbyCall[];
}

export type StandbyAnswer =
  | {
      readonly id: number;
      readonly index: LogIndex;
      readonly term: Term;
      /** The standby passes the result on once it has applied the journal up to this index. */
      readonly needs: LogIndex;
      /** Omitted if the result is the item's bytes. */
      readonly result?: number | null;
    }
  | {
      readonly id: number;
      readonly code: ErrorCode;
      readonly outcome: Outcome;
      readonly text: string;
    };

export interface AnswersHeader {
  readonly from: NodeId;
  /** The time until the locks of a predecessor without a journal have expired. */
  readonly lockWaitMs: number;
  readonly items: readonly StandbyAnswer[];
}

export interface Message<Header> {
  readonly header: Header;
  /** One for each item. */
  readonly data: readonly Uint8Array[];
}

const encoder = new TextEncoder();
const decoder = new TextDecoder();

export function encodeMessage({ header, data }: Message<CallsHeader | AnswersHeader>): Uint8Array {
  const writer = new ByteWriter();
  writer.bytes(encoder.encode(JSON.stringify(header)));
  for (const bytes of data) writer.bytes(bytes);
  return writer.view();
}

/**
 * Decodes a message with calls or answers. Null for a message that is cut short or is none of these. Its caller then gets a
 * timeout.
 */
export function decodeMessage<Header extends CallsHeader | AnswersHeader>(
  bytes: Uint8Array,
): Message<Header> | null {
  try {
    const reader = new ByteReader(bytes);
    const header = JSON.parse(decoder.decode(reader.bytes())) as Header;
    const isValid = [header.from, ...header.items.map(({ id }) => id)].every(Number.isSafeInteger);
    return isValid ? { header, data: header.items.map(() => reader.bytes()) } : null;
  } catch {
    return null;
  }
}
