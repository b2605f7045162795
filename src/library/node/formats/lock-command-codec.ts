// The binary form of the lock commands that a node proposes most often. Numbers are varints, and
// texts are those of wire/short-text.ts.
//
//     0 name id ttlMs host     claim
//     1 name id                release
//     2 count token...         renewMany

import type { ByteReader, ByteWriter } from '../../../core/engine/wire/bytes.ts';
import {
  readShortText,
  SHORT_TEXT_LENGTH_MAX,
  writeShortText,
} from '../../../core/engine/wire/short-text.ts';
import type { LockCommand } from '../../../shared/coordination/locks/lock-table.ts';

const CLAIM = 0;
const RELEASE = 1;
const RENEW_MANY = 2;

/** Writes a lock command in its binary form. Returns false, and writes nothing, if the command has no binary form. */
export function writeLockCommand(writer: ByteWriter, command: LockCommand): boolean {
  switch (command.do) {
    case 'claim': {
      const { name, id, ttlMs, host } = command;
      if (host === undefined || host.length > SHORT_TEXT_LENGTH_MAX) return false;
      if (name.length > SHORT_TEXT_LENGTH_MAX || !Number.isSafeInteger(ttlMs)) return false;
      writer.u8(CLAIM);
      writeShortText(writer, name);
      writeShortText(writer, id);
      writer.varint(ttlMs);
      writeShortText(writer, host);
      return true;
    }
    case 'release':
      if (command.name.length > SHORT_TEXT_LENGTH_MAX) return false;
      writer.u8(RELEASE);
      writeShortText(writer, command.name);
      writeShortText(writer, command.id);
      return true;
    case 'renewMany':
      writer.u8(RENEW_MANY);
      writer.varint(command.tokens.length);
      for (const token of command.tokens) writer.varint(token);
      return true;
    default:
      return false;
  }
}

/** Reads a lock command in its binary form. Returns null for a command of a later release. */
export function readLockCommand(reader: ByteReader): LockCommand | null {
  switch (reader.u8()) {
    case CLAIM:
      return {
        do: 'claim',
        name: readShortText(reader),
        id: readShortText(reader),
        ttlMs: reader.varint(),
        host: readShortText(reader),
      };
    case RELEASE:
      return { do: 'release', name: readShortText(reader), id: readShortText(reader) };
    case RENEW_MANY: {
      const length = reader.count(1, Number.MAX_SAFE_INTEGER);
      return { do: 'renewMany', tokens: Array.from({ length }, () => reader.varint()) };
    }
    default:
      return null;
  }
}
