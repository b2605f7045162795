// Converts a response to protobuf's JSON mapping in fragments, so that a large response does not block other work.

import { ProtoReader } from '../../api/proto-reader.ts';
import { type Field, fieldsOf } from './fields.ts';
import { ENUMS, MESSAGES } from './schema.ts';

/**
 * Yields a protobuf message as JSON, in pieces. Relies on the encoders of src/etcd/api: they leave out what is zero, and
 * keep the items of a list together.
 */
export function* toJson(message: string, bytes: Uint8Array): Generator<string, void> {
  const reader = new ProtoReader(bytes);
  const fields = fieldsOf(message);
  let last: Field | null = null;
  for (let number = reader.next(); number !== 0; number = reader.next()) {
    const field = fields.find(one => one.number === number)!;
    yield before(field, last);
    if (field.type in MESSAGES) yield* toJson(field.type, reader.bytes());
    else yield scalarText(field.type, reader);
    last = field;
  }
  yield last === null ? '{}' : `${listEnd(last)}}`;
}

function before(field: Field, last: Field | null): string {
  if (field === last) return ',';
  return `${last === null ? '{' : `${listEnd(last)},`}"${field.name}":${field.rule === 'repeated' ? '[' : ''}`;
}

function listEnd({ rule }: Field): string {
  return rule === 'repeated' ? ']' : '';
}

function scalarText(type: string, reader: ProtoReader): string {
  switch (type) {
    case 'bytes':
      return `"${Buffer.from(reader.bytes()).toString('base64')}"`;
    case 'int64':
    case 'uint64':
      return `"${reader[type]()}"`;
    case 'string':
    case 'bool':
    case 'uint32':
      return JSON.stringify(reader[type]());
    default: {
      const number = reader.enum();
      const names = ENUMS[type] ?? {};
      return JSON.stringify(Object.keys(names).find(name => names[name] === number) ?? number);
    }
  }
}
