// The messages between a guest and its leader (docs/adr/0031). Each travels as a forwarded batch of term 0, which no
// replica sends, so every transport carries it unchanged.

import type { ErrorCode, Outcome } from '../../../core/base/errors.ts';
import { jsonCodec } from '../../../core/base/json-codec.ts';
import type { ForwardProposals, Message } from '../../../core/engine/raft/messages.ts';
import { type LogIndex, NO_DATA, type NodeId, type Term } from '../../../core/engine/raft/types.ts';
import type { MembershipVersion } from '../../../core/members/address-book.ts';
import { isStatusMessage } from '../../../core/replica/status/status-message.ts';
import type { GuestCommand } from '../../node/tables/node-tables.ts';
import type { Request } from '../calls/requests.ts';
import type { LeaseMessage } from '../lease/io.ts';
import { decodeBinary, encodeBinary } from './binary-messages.ts';
import { isValidGuestMessage } from './message-shape.ts';

/**
 * The size limit of a guest message, which is half of a link's send queue. A guest that needs a larger message fetches the
 * state instead.
 */
export const GUEST_MESSAGE_BYTES_MAX = 32 * 1024 * 1024;

export type GuestMessage =
  | GuestHeartbeat
  | Call
  | LeaderUpdate
  | Tables
  | Answer
  /** Members exchange these as well. */
  | LeaseMessage
  | { readonly kind: 'tooLarge' };

/** A guest's heartbeat. */
export interface GuestHeartbeat {
  readonly kind: 'here';
  readonly pageIndex: LogIndex;
  readonly lacksTables: boolean;
}

/** A forwarded call. The message's data is the command. */
export interface Call {
  readonly kind: 'call' | 'clientCall';
  readonly id: string;
  readonly request: Request;
  readonly timeoutMs: number;
}

/** The leader's heartbeat, with the lock and schedule commands that follow the index `after`. */
export interface LeaderUpdate {
  readonly kind: 'news';
  readonly term: Term;
  readonly founded: LogIndex;
  readonly after: LogIndex;
  readonly notes: readonly GuestCommand[];
  /** The membership; null if the guest already has it. */
  readonly page: MembershipVersion | null;
}

/** A full copy of the lock and schedule tables at `index`, carried in the message's data. */
export interface Tables {
  readonly kind: 'tables';
  readonly index: LogIndex;
}

export type Answer = Applied | Failed;

export interface Applied {
  readonly kind: 'applied';
  readonly id: string;
  readonly index: LogIndex;
  readonly term: Term;
  /** The guest's tables must reach this index before the call completes, because the caller reads them next. */
  readonly sharedIndex: LogIndex;
  /** Left out when the message's data is the result. */
  readonly result?: unknown;
  /** Set in answers to a client, if the cluster uses the lease. */
  readonly lockTerms?: LockTerms;
}

/** The conditions on which the lease lets a lock be granted (docs/adr/0036, rule `replacement`). */
export interface LockTerms {
  /** The time until the locks of earlier clusters have expired. */
  readonly waitMs: number;
  /** The longest TTL that a successor would wait for; null if there is no limit. */
  readonly ttlMsMax: number | null;
}

interface Failed {
  readonly kind: 'failed';
  readonly id: string;
  readonly code: ErrorCode;
  readonly outcome: Outcome;
  readonly text: string;
}

/** The interface for sending guest messages over an instance's links. */
export interface GuestLinks {
  post(to: readonly NodeId[], guestMessage: GuestMessage, data?: Uint8Array): void;
  isUp(peer: NodeId): boolean;
}

export function isGuestMessage(message: Message): message is ForwardProposals {
  return message.kind === 'forward' && message.term === 0 && !isStatusMessage(message);
}

export function encodeGuestMessage(
  cluster: number,
  guestMessage: GuestMessage,
  bytes: Uint8Array = NO_DATA,
): Omit<ForwardProposals, 'from' | 'to'> {
  const part = (data: Uint8Array) => ({ kind: 'command', data, session: 0, sequence: 0 }) as const;
  const head = encodeBinary(guestMessage) ?? jsonCodec.encode(guestMessage);
  return {
    kind: 'forward',
    term: 0,
    batch: cluster,
    proposals: [part(head), part(bytes)],
  };
}

/**
 * Decodes a guest message and its body. Null for a message of another cluster, a malformed one, or one of a kind that only a
 * later release knows.
 */
export function decodeGuestMessage(
  cluster: number,
  { batch, proposals: [head, body] }: ForwardProposals,
): [GuestMessage, Uint8Array] | null {
  try {
    if (batch !== cluster) return null;
    const binary = decodeBinary(head!.data);
    if (binary !== null) return [binary, body!.data];
    const guestMessage = jsonCodec.decode(head!.data) as GuestMessage;
    return isValidGuestMessage(guestMessage) ? [guestMessage, body!.data] : null;
  } catch {
    return null;
  }
}
