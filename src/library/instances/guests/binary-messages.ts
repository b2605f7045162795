// The binary form of the messages that each call of a guest causes. Numbers are varints, and an
// id is a text of wire/short-text.ts. A message in JSON starts with another byte.
//
//     1 id timeoutMs                                      `call` with a proposal
//     2 id timeoutMs                                      the same from a client
//     3 id index term sharedIndex                         `applied`, whose result is the message's data
//     4 term founded after count (index term entry)...    `news` without a membership

import { ByteReader, ByteWriter, WireError } from '../../../core/engine/wire/bytes.ts';
import { readShortText, writeShortText } from '../../../core/engine/wire/short-text.ts';
import {
  binaryCommandData,
  internalCommandData,
  internalCommandOf,
} from '../../node/formats/envelope.ts';
import type { GuestCommand } from '../../node/tables/node-tables.ts';
import type { GuestMessage } from './messages.ts';

const CALL = 1;
const CLIENT_CALL = 2;
const APPLIED = 3;
const NEWS = 4;
const PROPOSE = { do: 'propose' } as const;

/** A scratch buffer for the messages of fixed size. */
const scratch = new ByteWriter();

/** Encodes a guest message in its binary form; null if it has none. */
export function encodeBinary(message: GuestMessage): Uint8Array | null {
  scratch.reset();
  if (message.kind === 'call' || message.kind === 'clientCall') {
    const timeoutMs = Math.ceil(message.timeoutMs);
    if (message.request.do !== 'propose' || !Number.isSafeInteger(timeoutMs)) return null;
    scratch.u8(message.kind === 'call' ? CALL : CLIENT_CALL);
    writeShortText(scratch, message.id);
    scratch.varint(timeoutMs);
    return scratch.copy();
  }
  if (message.kind === 'applied' && !('result' in message) && message.lockTerms === undefined) {
    scratch.u8(APPLIED);
    writeShortText(scratch, message.id);
    for (const value of [message.index, message.term, message.sharedIndex]) scratch.varint(value);
    return scratch.copy();
  }
  if (message.kind !== 'news' || message.page !== null) return null;
  const writer = new ByteWriter(64 * (1 + message.notes.length));
  writer.u8(NEWS);
  for (const value of [message.term, message.founded, message.after, message.notes.length])
    writer.varint(value);
  for (const { index, term, note } of message.notes) {
    writer.varint(index);
    writer.varint(term);
    writer.bytes(binaryCommandData(note) ?? internalCommandData(note));
  }
  return writer.view();
}

/** Decodes the binary form of a guest message. Returns null unless the bytes are in binary form. Throws if they are malformed. */
export function decodeBinary(bytes: Uint8Array): GuestMessage | null {
  const reader = new ByteReader(bytes);
  const tag = reader.u8();
  switch (tag) {
    case CALL:
    case CLIENT_CALL:
      return {
        kind: tag === CALL ? 'call' : 'clientCall',
        id: readShortText(reader),
        request: PROPOSE,
        timeoutMs: reader.varint(),
      };
    case APPLIED:
      return {
        kind: 'applied',
        id: readShortText(reader),
        index: reader.varint(),
        term: reader.varint(),
        sharedIndex: reader.varint(),
      };
    case NEWS:
      return {
        kind: 'news',
        term: reader.varint(),
        founded: reader.varint(),
        after: reader.varint(),
        notes: Array.from({ length: reader.count(3, bytes.length) }, () => readNote(reader)),
        page: null,
      };
    default:
      return null;
  }
}

function readNote(reader: ByteReader): GuestCommand {
  const index = reader.varint();
  const term = reader.varint();
  const note = internalCommandOf(reader.bytes());
  if (note === null || !('order' in note) || typeof note.order !== 'object' || note.order === null)
    throw new WireError('an update has an entry that is no lock or schedule command');
  return { index, term, note };
}
