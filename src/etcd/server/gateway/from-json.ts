// Converts a request from protobuf's JSON mapping to binary protobuf. Unknown fields are ignored, as in etcd.

import { type ProtoWriter, toBytes } from '../../api/proto-writer.ts';
import { Status, StatusError } from '../../grpc/status.ts';
import { type Field, fieldsOf } from './fields.ts';
import { ENUMS, MESSAGES } from './schema.ts';

const STRING_OR_NUMBER = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/gs;

export function badRequest(text: string): StatusError {
  return new StatusError(Status.INVALID_ARGUMENT, `kontiki: ${text}`);
}

/** Converts JSON to the protobuf bytes of the named message. Throws a StatusError. */
export function fromJson(message: string, text: string): Uint8Array {
  return toBytes((value, w) => writeMessage(message, value, w), parse(text));
}

/** Ids of leases and members have 64 bits, and JSON.parse() would round them: long numbers become strings. */
function parse(text: string): unknown {
  try {
    return JSON.parse(
      text.replace(STRING_OR_NUMBER, token => (/^-?\d{16,}$/.test(token) ? `"${token}"` : token)),
    );
  } catch (error) {
    throw badRequest(`the body is not JSON: ${(error as Error).message}`);
  }
}

/** Writes the fields from last to first, because ProtoWriter fills its buffer backwards. */
function writeMessage(message: string, value: unknown, w: ProtoWriter): void {
  if (typeof value !== 'object' || value === null || Array.isArray(value))
    throw badRequest(`a ${message} must be an object`);
  const givenFor = ({ name, camelName }: Field): unknown =>
    Reflect.get(value, name) ?? Reflect.get(value, camelName) ?? null;
  const fields = fieldsOf(message).filter(field => givenFor(field) !== null);
  const choices = fields.filter(({ rule }) => rule === 'oneof').map(({ name }) => name);
  if (choices.length > 1) throw badRequest(`${choices.join(' and ')} exclude each other`);
  for (const field of fields.reverse()) {
    const items = field.rule === 'repeated' ? givenFor(field) : [givenFor(field)];
    if (!Array.isArray(items)) throw badRequest(`${field.name} must be a list`);
    for (const item of items.reverse()) writeField(field, item, w);
  }
}

function writeField({ number, type, name }: Field, value: unknown, w: ProtoWriter): void {
  if (type in MESSAGES)
    return w.message(number, [value], ([inner]) => writeMessage(type, inner, w));
  const scalar = scalarOf(type, value);
  if (scalar === null)
    throw badRequest(`${name} must be ${type === 'bytes' ? 'base64' : `of the type ${type}`}`);
  if (typeof scalar === 'bigint') w.presentId(number, scalar);
  else w.embedded(number, scalar);
}

/** Returns null if the value does not match the type. */
function scalarOf(type: string, value: unknown): Uint8Array | bigint | null {
  const isText = typeof value === 'string';
  if (type === 'string') return isText ? Buffer.from(value) : null;
  if (type === 'bytes') return isText ? bytesOf(value) : null;
  if (type === 'bool') return typeof value === 'boolean' ? BigInt(value) : null;
  if (type in ENUMS) return integerOf('int32', isText ? ENUMS[type]![value] : value);
  return integerOf(type, value);
}

/** Decodes standard or URL-safe base64, padded or not, and with line breaks as base64(1) prints them. */
function bytesOf(text: string): Uint8Array | null {
  const digits = text.replace(/[\r\n]/g, '').replace(/==?$/, '');
  return /[^\w+/-]/.test(digits) || digits.length % 4 === 1 ? null : Buffer.from(digits, 'base64');
}

function integerOf(type: string, value: unknown): bigint | null {
  const isWhole =
    typeof value === 'string' ? /^-?\d{1,20}$/.test(value) : Number.isSafeInteger(value);
  if (!isWhole) return null;
  const integer = BigInt(value as string | number);
  const cut = type.startsWith('u') ? BigInt.asUintN : BigInt.asIntN;
  return cut(Number(type.slice(-2)), integer) === integer ? integer : null;
}
