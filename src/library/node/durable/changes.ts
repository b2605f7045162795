// The changes that one batch makes to a node's tables and bookkeeping. None depends on the user's state, so a restart
// repeats them without the user's commands. Each is a tag and its fields; names and keys are JSON strings:
//
//     1 name value             sets a name of the bookkeeping
//     2 name                   deletes one
//     3 index term data        an internal command, as in the log
//     4 time                   advances the clock of the idempotency keys
//     5 key checksum reply     adds an idempotency key
//     6 key checksum reply     the same, and the keys that it displaces leave their fingerprints

import { jsonCodec } from '../../../core/base/json-codec.ts';
import type { Entry } from '../../../core/engine/raft/types.ts';
import { ByteReader, ByteWriter, WireError } from '../../../core/engine/wire/bytes.ts';
import type { KeyObserver } from '../tables/key-table.ts';

const SET_NAME = 1;
const DELETE_NAME = 2;
const INTERNAL = 3;
const ADVANCE = 4;
const INSERT_KEY = 5;
const INSERT_KEEPING_SPENT = 6;

export type InternalEntry = Pick<Entry, 'index' | 'term' | 'data'>;

export interface ChangeSink extends KeyObserver {
  named(name: string, value: Uint8Array | null): void;
  applied(entry: InternalEntry): void;
}

export class ChangeEncoder implements ChangeSink {
  readonly #writer = new ByteWriter();

  named(name: string, value: Uint8Array | null): void {
    this.#writer.u8(value === null ? DELETE_NAME : SET_NAME);
    this.#writer.bytes(jsonCodec.encode(name));
    if (value !== null) this.#writer.bytes(value);
  }

  applied({ index, term, data }: InternalEntry): void {
    this.#writer.u8(INTERNAL);
    this.#writer.varint(index);
    this.#writer.varint(term);
    this.#writer.bytes(data);
  }

  advanced(time: number): void {
    this.#writer.u8(ADVANCE);
    this.#writer.varint(time);
  }

  inserted(key: string, checksum: number, reply: Uint8Array, keepsSpent: boolean): void {
    this.#writer.u8(keepsSpent ? INSERT_KEEPING_SPENT : INSERT_KEY);
    this.#writer.bytes(jsonCodec.encode(key));
    this.#writer.u32(checksum);
    this.#writer.bytes(reply);
  }

  /** The changes since the last call; null if there are none. */
  take(): Uint8Array | null {
    const bytes = this.#writer.length === 0 ? null : this.#writer.copy();
    this.#writer.reset();
    return bytes;
  }
}

export function decodeChanges(bytes: Uint8Array, sink: ChangeSink): void {
  const reader = new ByteReader(bytes);
  const text = () => jsonCodec.decode(reader.bytes()) as string;
  while (reader.remaining > 0) {
    const tag = reader.u8();
    if (tag === SET_NAME) sink.named(text(), reader.bytes().slice());
    else if (tag === DELETE_NAME) sink.named(text(), null);
    else if (tag === INTERNAL)
      sink.applied({ index: reader.varint(), term: reader.varint(), data: reader.bytes() });
    else if (tag === ADVANCE) sink.advanced(reader.varint());
    else if (tag === INSERT_KEY || tag === INSERT_KEEPING_SPENT)
      sink.inserted(text(), reader.u32(), reader.bytes(), tag === INSERT_KEEPING_SPENT);
    else throw new WireError(`unknown change ${tag}`);
  }
}
