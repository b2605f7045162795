// Messages between nodes as bytes. A frame body is the codec version, then messages one after the
// other, each a kind byte, from, to, term and the fields of its kind in the order of messages.ts.
// Fields that may be -1 are written plus one.

import { withMarks } from '../raft/extensions/marks.ts';
import type {
  AppendAccepted,
  AppendRequest,
  Message,
  RefusalReason,
  SnapshotRequest,
} from '../raft/messages.ts';
import type { ConfigChange, LogId, Proposal } from '../raft/types.ts';
import { NO_DATA } from '../raft/types.ts';
import { ByteReader, type ByteWriter, WireError } from './bytes.ts';
import {
  decodeEntries,
  decodeMarks,
  decodeSnapshotMeta,
  encodeEntries,
  encodeMarks,
  encodeSnapshotMeta,
} from './entry.ts';
import { beginFrame, endFrame } from './frame.ts';

/**
 * The newest cluster format of this release. One number covers its peer messages, log and files. A new log or file
 * format is used only once an upgrade is finished (ADR 16). src/FORMATS.md lists what each number added.
 */
export const WIRE_VERSION = 14;
/** The format of the previous release. Every peer must read it, and nothing is written in an older one. */
export const FORMATS_MIN = 13;
/** The format of a stored address book that does not record one. */
export const FORMATS_DEFAULT = 3;
export const MESSAGES_PER_FRAME_MAX = 16_384;
/** Added to `next` of a snapshot reply, which is an offset or one of two negative codes. */
const SNAPSHOT_NEXT_BIAS = 2;
const PROPOSALS_PER_MESSAGE_MAX = 65_536;
const CHANGES_PER_MESSAGE_MAX = 4096;

/** A frame is closed once it is this large, so that a receiver can begin before all has arrived. */
const FRAME_BYTES_TARGET = 1024 * 1024;

const MESSAGE_BYTES_MIN = 4;
/** The code of an append with `mayHoldLease`. */
const LEASE_APPEND_CODE = 32;
/** The codes of a readIndex with `wantsLease`, and of its reply with `grantsLease`. */
const LEASE_REQUEST_CODE = 33;
const LEASE_GRANT_CODE = 34;
/** The code of an appendAccepted with `restMs`, which follows its other fields. */
const RESTING_ACK_CODE = 35;
/** The first version with the codes from 33 on. On an older link their fields are left out. */
const MORE_CODES_VERSION = 14;
const CODE = {
  voteRequest: 1,
  voteReply: 2,
  append: 3,
  appendAccepted: 4,
  appendRejected: 5,
  snapshot: 6,
  snapshotReply: 7,
  timeoutNow: 8,
  forward: 9,
  forwardReceipt: 10,
  readIndex: 11,
  readIndexReply: 12,
  forwardChange: 13,
} as const satisfies Record<Message['kind'], number>;

const PROPOSAL_KINDS: readonly Proposal['kind'][] = ['command', 'openSession', 'closeSession'];
const CHANGE_KINDS: readonly ConfigChange['kind'][] = ['addVoter', 'addLearner', 'remove'];
/** The index in this list is the wire code, so only append to it. */
const REFUSALS: readonly RefusalReason[] = [
  'noLeader',
  'notLeader',
  'overloaded',
  'transferring',
  'tooLarge',
  'changeInProgress',
  'notReady',
  'configMismatch',
  'invalidChange',
  'learnerBehind',
  'stopped',
];

/** Appends the messages to the writer as one or more frames, in a version that the receiver speaks. */
export function encodeMessages(
  writer: ByteWriter,
  messages: readonly Message[],
  version = WIRE_VERSION,
): void {
  let i = 0;
  while (i < messages.length) {
    const start = beginFrame(writer);
    const end = Math.min(messages.length, i + MESSAGES_PER_FRAME_MAX);
    writer.u8(version);
    do encodeMessage(writer, messages[i++]!, version);
    while (i < end && writer.length - start < FRAME_BYTES_TARGET);
    endFrame(writer, start);
  }
}

/** Decodes a frame's body. Entry data and chunks are views of it. */
export function decodeMessages(body: Uint8Array): Message[] {
  const reader = new ByteReader(body);
  const version = reader.u8();
  if (version < FORMATS_MIN || version > WIRE_VERSION) {
    throw new WireError(`unsupported message version ${version}`);
  }
  const messages: Message[] = [];
  while (reader.remaining > 0) {
    if (messages.length === MESSAGES_PER_FRAME_MAX) throw new WireError('too many messages');
    messages.push(decodeMessage(reader));
  }
  return messages;
}

function codeOf(m: Message, version: number): number {
  if (m.kind === 'append' && m.mayHoldLease) return LEASE_APPEND_CODE;
  if (version < MORE_CODES_VERSION) return CODE[m.kind];
  if (m.kind === 'appendAccepted' && m.restMs !== undefined) return RESTING_ACK_CODE;
  if (m.kind === 'readIndex' && m.wantsLease) return LEASE_REQUEST_CODE;
  if (m.kind === 'readIndexReply' && m.grantsLease) return LEASE_GRANT_CODE;
  return CODE[m.kind];
}

function encodeMessage(w: ByteWriter, m: Message, version: number): void {
  const code = codeOf(m, version);
  w.u8(code);
  w.varint(m.from);
  w.varint(m.to);
  w.varint(m.term);
  switch (m.kind) {
    case 'append':
      encodeLogId(w, m.prev);
      w.varint(m.leaderCommit);
      w.varint(m.acknowledged);
      w.varint(m.round);
      encodeEntries(w, m.entries);
      encodeMarks(w, m.marks);
      break;
    case 'appendAccepted':
      w.varint(m.match);
      w.varint(m.round);
      w.varint(m.patienceMs ?? 0);
      w.u8(m.lacksState ? 1 : 0);
      if (code === RESTING_ACK_CODE) w.varint(m.restMs!);
      break;
    case 'appendRejected':
      w.varint(m.rejected);
      encodeLogId(w, m.hint);
      w.varint(m.round);
      w.varint(m.divergedAt ?? 0);
      break;
    case 'voteRequest':
      w.u8((m.preVote ? 1 : 0) | (m.transfer ? 2 : 0));
      encodeLogId(w, m.last);
      break;
    case 'voteReply':
      w.u8((m.preVote ? 1 : 0) | (m.granted ? 2 : 0));
      break;
    case 'snapshot':
      encodeSnapshotMeta(w, m.meta);
      w.varint(m.offset);
      w.varint(m.round);
      w.u8(m.done ? 1 : 0);
      w.bytes(m.data);
      encodeMarks(w, m.marks);
      break;
    case 'snapshotReply':
      w.varint(m.lastIndex);
      w.varint(m.next + SNAPSHOT_NEXT_BIAS);
      w.varint(m.round);
      break;
    case 'timeoutNow':
      break;
    case 'forward':
      w.varint(m.batch);
      encodeProposals(w, m.proposals);
      break;
    case 'forwardReceipt':
      w.varint(m.batch);
      encodeLogId(w, m.first);
      w.u8(m.refusal === null ? 0 : 1 + REFUSALS.indexOf(m.refusal));
      break;
    case 'readIndex':
      w.varint(m.read);
      break;
    case 'readIndexReply':
      w.varint(m.read);
      w.varint(m.index + 1);
      break;
    case 'forwardChange':
      w.varint(m.batch);
      w.varint(m.expectedConfigIndex + 1);
      encodeChanges(w, m.changes);
      w.bytes(m.data);
      break;
  }
}

function decodeMessage(r: ByteReader): Message {
  if (r.remaining < MESSAGE_BYTES_MIN) throw new WireError('the bytes end too early');
  const code = r.u8();
  const from = r.varint();
  const to = r.varint();
  const term = r.varint();
  switch (code) {
    case CODE.append:
    case LEASE_APPEND_CODE: {
      const append = decodeAppend(r, from, to, term);
      return code === CODE.append ? append : Object.assign(append, { mayHoldLease: true as const });
    }
    case CODE.appendAccepted:
    case RESTING_ACK_CODE: {
      const ack: AppendAccepted = {
        kind: 'appendAccepted',
        from,
        to,
        term,
        match: r.varint(),
        round: r.varint(),
        patienceMs: r.varint(),
        lacksState: r.bool(),
      };
      return code === CODE.appendAccepted ? ack : Object.assign(ack, { restMs: r.varint() });
    }
    case CODE.appendRejected: {
      const rejected = r.varint();
      const hint = decodeLogId(r);
      const round = r.varint();
      const divergedAt = r.varint();
      const farewell = divergedAt === 0 ? {} : { divergedAt };
      return { kind: 'appendRejected', from, to, term, rejected, hint, round, ...farewell };
    }
    case CODE.voteRequest: {
      const flags = decodeFlags(r);
      const last = decodeLogId(r);
      const preVote = (flags & 1) !== 0;
      const transfer = (flags & 2) !== 0;
      return { kind: 'voteRequest', from, to, term, preVote, transfer, last };
    }
    case CODE.voteReply: {
      const flags = decodeFlags(r);
      const preVote = (flags & 1) !== 0;
      const granted = (flags & 2) !== 0;
      return { kind: 'voteReply', from, to, term, preVote, granted };
    }
    case CODE.timeoutNow:
      return { kind: 'timeoutNow', from, to, term };
    case CODE.readIndex:
      return { kind: 'readIndex', from, to, term, read: r.varint() };
    case CODE.readIndexReply:
      return { kind: 'readIndexReply', from, to, term, read: r.varint(), index: r.varint() - 1 };
    case LEASE_REQUEST_CODE:
      return { kind: 'readIndex', from, to, term, read: r.varint(), wantsLease: true };
    case LEASE_GRANT_CODE: {
      const read = r.varint();
      const index = r.varint() - 1;
      return { kind: 'readIndexReply', from, to, term, read, index, grantsLease: true };
    }
    default:
      return decodeRareMessage(r, code, from, to, term);
  }
}

function decodeAppend(r: ByteReader, from: number, to: number, term: number): AppendRequest {
  const prev = decodeLogId(r);
  const leaderCommit = r.varint();
  const acknowledged = r.varint();
  const round = r.varint();
  const entries = decodeEntries(r);
  if (entries.length > 0 && entries[0]!.index !== prev.index + 1) {
    throw new WireError('entries do not follow prev');
  }
  // Keep the core's property order, so that V8 sees only one hidden class.
  const append: AppendRequest = {
    kind: 'append',
    from,
    to,
    term,
    prev,
    entries,
    leaderCommit,
    acknowledged,
    round,
  };
  return withMarks(append, decodeMarks(r));
}

function decodeRareMessage(
  r: ByteReader,
  code: number,
  from: number,
  to: number,
  term: number,
): Message {
  switch (code) {
    case CODE.snapshot: {
      const meta = decodeSnapshotMeta(r);
      const offset = r.varint();
      const round = r.varint();
      const done = r.bool();
      const data = r.bytes();
      const m: SnapshotRequest = {
        kind: 'snapshot',
        from,
        to,
        term,
        meta,
        offset,
        data,
        done,
        round,
      };
      return withMarks(m, decodeMarks(r));
    }
    case CODE.snapshotReply: {
      const lastIndex = r.varint();
      const next = r.varint() - SNAPSHOT_NEXT_BIAS;
      return { kind: 'snapshotReply', from, to, term, lastIndex, next, round: r.varint() };
    }
    case CODE.forward: {
      const batch = r.varint();
      return { kind: 'forward', from, to, term, batch, proposals: decodeProposals(r) };
    }
    case CODE.forwardReceipt: {
      const batch = r.varint();
      const first = decodeLogId(r);
      return { kind: 'forwardReceipt', from, to, term, batch, first, refusal: decodeRefusal(r) };
    }
    case CODE.forwardChange: {
      const batch = r.varint();
      const expectedConfigIndex = r.varint() - 1;
      const changes = decodeChanges(r);
      const data = r.bytes();
      const fields = { batch, changes, data, expectedConfigIndex };
      return { kind: 'forwardChange', from, to, term, ...fields };
    }
    default:
      throw new WireError(`unknown kind of message ${code}`);
  }
}

function encodeLogId(w: ByteWriter, id: LogId): void {
  w.varint(id.term);
  w.varint(id.index);
}

function decodeLogId(r: ByteReader): LogId {
  return { term: r.varint(), index: r.varint() };
}

function decodeFlags(r: ByteReader): number {
  const flags = r.u8();
  if (flags > 3) throw new WireError(`unknown flags ${flags}`);
  return flags;
}

function decodeRefusal(r: ByteReader): RefusalReason | null {
  const code = r.u8();
  if (code === 0) return null;
  const refusal = REFUSALS[code - 1];
  if (refusal === undefined) throw new WireError(`unknown refusal ${code}`);
  return refusal;
}

function encodeProposals(w: ByteWriter, proposals: readonly Proposal[]): void {
  if (proposals.length > PROPOSALS_PER_MESSAGE_MAX) throw new WireError('too many proposals');
  w.varint(proposals.length);
  for (let i = 0; i < proposals.length; i++) {
    const proposal = proposals[i]!;
    w.u8(PROPOSAL_KINDS.indexOf(proposal.kind));
    w.varint(proposal.session);
    w.varint(proposal.sequence);
    w.bytes(proposal.data);
  }
}

function decodeProposals(r: ByteReader): Proposal[] {
  const count = r.count(4, PROPOSALS_PER_MESSAGE_MAX);
  const proposals: Proposal[] = [];
  for (let i = 0; i < count; i++) {
    const kind = PROPOSAL_KINDS[r.u8()];
    if (kind === undefined) throw new WireError('unknown kind of proposal');
    const session = r.varint();
    const sequence = r.varint();
    const bytes = r.bytes();
    const data = bytes.length === 0 ? NO_DATA : bytes;
    proposals.push({ kind, data, session, sequence });
  }
  return proposals;
}

function encodeChanges(w: ByteWriter, changes: readonly ConfigChange[]): void {
  if (changes.length > CHANGES_PER_MESSAGE_MAX) throw new WireError('too many changes');
  w.varint(changes.length);
  for (const change of changes) {
    w.u8(CHANGE_KINDS.indexOf(change.kind));
    w.varint(change.node);
  }
}

function decodeChanges(r: ByteReader): ConfigChange[] {
  const count = r.count(2, CHANGES_PER_MESSAGE_MAX);
  const changes: ConfigChange[] = [];
  for (let i = 0; i < count; i++) {
    const kind = CHANGE_KINDS[r.u8()];
    if (kind === undefined) throw new WireError('unknown kind of change');
    changes.push({ kind, node: r.varint() });
  }
  return changes;
}
