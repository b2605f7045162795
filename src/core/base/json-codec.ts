// A JSON codec that preserves common JavaScript types. JSON.stringify() turns a Map into {}, loses `undefined` and NaN,
// and turns a Date into a string, which would corrupt a state machine's state. Plain data is encoded as ordinary JSON,
// and any other supported value as a tagged object with one key:
//
//     {"$map":[["ann",{"$bigint":"12"}]]}   {"$date":"2030-01-01T00:00:00.000Z"}   {"$set":[1,2]}
//
// An unsupported value (a function, a class instance, a promise) is rejected with an error that gives its path. The
// same value is encoded to the same bytes on every release of Node.

import { packedUtf8Of, textOfUtf8, utf8Of } from './utf8.ts';

/** Deep enough for data, and far below the stack limit of any node that decodes it. */
const DEPTH_MAX = 500;
/** A state needs room for the deepest command, wherever it stores it. */
export const STATE_DEPTH_MAX = 2 * DEPTH_MAX;
/** A multiple of 3, so that the parts can be joined. */
const BASE64_BYTES_AT_ONCE = 6144;
/** From this size on, a Buffer converts bytes faster than a loop does. */
const NATIVE_BYTES_MIN = 128;
const NO_BYTES = new Uint8Array(0);

type Fields = Record<string, unknown>;

/**
 * Release 0.1 stored plain JSON, with users' keys such as `$inc` or `$ref` unescaped. One key that encode() can't have
 * written shows that the whole text is such JSON. So a new tag needs a new entry format.
 */
const NOT_A_TAG = new TypeError('this is plain JSON');

/** JSON that also preserves Map, Set, Date, BigInt, bytes, `undefined` and NaN. Other values are rejected. */
export const jsonCodec: Codec<unknown> = {
  encode(value) {
    if (value === undefined) return NO_BYTES;
    return utf8Of(jsonTextOf(value));
  },
  decode(bytes) {
    if (bytes.length === 0) return undefined;
    const text = textOfUtf8(bytes);
    const value: unknown = JSON.parse(text);
    // No string can contain this sequence: its quote would be escaped.
    if (typeof value !== 'object' || !text.includes('{"$')) return value;
    try {
      return revive(value);
    } catch (error) {
      if (error !== NOT_A_TAG) throw error;
      return JSON.parse(text);
    }
  },
};

/** As jsonCodec, for a state: whatever a caller could send in a command can also be saved. */
export const stateCodec: Codec<unknown> = {
  encode(value) {
    if (value === undefined) return NO_BYTES;
    return utf8Of(JSON.stringify(toJson(value, new EncodeState(Number.POSITIVE_INFINITY, true))));
  },
  decode: jsonCodec.decode,
};

/**
 * Returns a plain copy of an object whose prototype was assigned as data, with that value as its own property, and any other
 * object as it is. `users[name] = user` replaces the prototype if the name is `__proto__`.
 */
export function withAssignedPrototype(value: object): object {
  const prototype = Object.getPrototypeOf(value) as Fields | null;
  if (prototype === Object.prototype || prototype === null || isPlain(value)) return value;
  const isClass =
    Object.hasOwn(prototype, 'constructor') && typeof prototype['constructor'] === 'function';
  const isIterator = typeof prototype['next'] === 'function';
  return isClass || isIterator
    ? value
    : Object.fromEntries([...Object.entries(value), ['__proto__', prototype]]);
}

/** What jsonCodec.encode() returns, as text. For `bytesMax`, see packedJsonOf(). */
export function jsonTextOf(value: unknown, bytesMax = Number.POSITIVE_INFINITY): string {
  if (value === undefined) return '';
  if (typeof value === 'boolean' || (Number.isInteger(value) && value !== 0)) return `${value}`;
  return JSON.stringify(toJson(value, new EncodeState(bytesMax)));
}

/**
 * As jsonCodec.encode(), in a buffer that is shared with other results. Throws a TooLargeError, before any JSON is
 * built, for a value that is certain to exceed `bytesMax`. The result itself may still exceed it.
 *
 * @param prefix Text that precedes the JSON.
 */
export function packedJsonOf(value: unknown, bytesMax: number, prefix = ''): Uint8Array {
  if (value === undefined) return NO_BYTES;
  return packedUtf8Of(prefix + JSON.stringify(toJson(value, new EncodeState(bytesMax))));
}

export class TooLargeError extends RangeError {}

/** The state of one encoding. */
class EncodeState {
  /** The objects that contain the current value. */
  readonly within: object[] = [];
  /** A lower bound of the size of the JSON so far. */
  bytes = 0;
  readonly isState: boolean;
  readonly #bytesMax: number;

  constructor(bytesMax: number, isState = false) {
    this.isState = isState;
    this.#bytesMax = bytesMax;
  }

  count(bytes: number): void {
    this.bytes += bytes;
    if (this.bytes > this.#bytesMax) throw new TooLargeError();
  }

  /** Counting digits is slow, so it is done only for large values that have a limit. */
  countNumber(value: number): void {
    const isExact = this.bytes > this.#bytesMax / 16;
    this.count(isExact ? String(value).length : 1);
  }
}

/** Returns the value itself if JSON preserves it, otherwise a copy with tags. */
function toJson(value: unknown, walk: EncodeState): unknown {
  switch (typeof value) {
    case 'string':
      walk.count(value.length + 2);
      return value;
    case 'boolean':
      walk.count('true'.length);
      return value;
    case 'number':
      walk.countNumber(value);
      if (Number.isFinite(value) && !Object.is(value, -0)) return value;
      walk.count('{"$number":""}'.length);
      return { $number: Object.is(value, -0) ? '-0' : String(value) };
    case 'undefined':
      walk.count('{"$undefined":true}'.length);
      return { $undefined: true };
    case 'bigint':
      walk.count('{"$bigint":"0"}'.length);
      return { $bigint: String(value) };
    case 'object':
      walk.count(1);
      return value === null ? null : objectToJson(value, walk);
    default:
      throw unsupportedValue(value, walk.within, `a ${typeof value}`);
  }
}

function objectToJson(value: object, walk: EncodeState): unknown {
  if (walk.within.includes(value)) throw unsupportedValue(value, walk.within, 'a part of itself');
  if (walk.within.length === (walk.isState ? STATE_DEPTH_MAX : DEPTH_MAX)) throw tooDeep(walk);
  walk.within.push(value);
  let json: unknown;
  if (Array.isArray(value)) json = listToJson(value, walk);
  else if (isPlain(value)) json = fieldsToJson(value as Fields, walk);
  else json = kindToJson(value, walk);
  walk.within.pop();
  return json;
}

function listToJson(list: unknown[], walk: EncodeState): unknown[] {
  walk.count(list.length);
  let copy: unknown[] | null = null;
  for (let i = 0; i < list.length; i++) {
    const json = toJson(list[i], walk);
    if (json === list[i]) continue;
    copy ??= list.slice();
    copy[i] = json;
  }
  return copy ?? list;
}

function pairsToJson(map: Map<unknown, unknown>, walk: EncodeState): unknown[] {
  walk.count('[,],'.length * map.size);
  const pairs: unknown[] = [];
  for (const [key, value] of map) pairs.push([toJson(key, walk), toJson(value, walk)]);
  return pairs;
}

function fieldsToJson(fields: Fields, walk: EncodeState): Fields {
  const keys = Object.keys(fields);
  let copy: Fields | null = null;
  for (let i = 0; i < keys.length; i++) {
    const key = keys[i]!;
    walk.count(key.length + '"":,'.length);
    const value = fields[key];
    const json = toJson(value, walk);
    if (json === value) continue;
    copy ??= { ...fields };
    setField(copy, key, json);
  }
  const json = copy ?? fields;
  // A user's object that looks like a tag is wrapped: `{ $set: ... }` is common in commands.
  return isTagged(keys) ? { $plain: json } : json;
}

function kindToJson(value: object, walk: EncodeState): Fields {
  const assigned = walk.isState ? withAssignedPrototype(value) : value;
  if (assigned !== value) return fieldsToJson(assigned as Fields, walk);
  switch (kindOf(value)) {
    case 'Map':
      return { $map: pairsToJson(value as Map<unknown, unknown>, walk) };
    case 'Set':
      return { $set: listToJson([...(value as Set<unknown>)], walk) };
    case 'Date': {
      walk.count('"$date":null}'.length);
      const isValid = !Number.isNaN((value as Date).getTime());
      return { $date: isValid ? (value as Date).toISOString() : null };
    }
    case 'Uint8Array':
      return { $bytes: toBase64(value as Uint8Array, walk) };
    case 'Buffer':
      return { $buffer: toBase64(value as Uint8Array, walk) };
    case 'null':
      return { $dictionary: fieldsToJson({ ...value }, walk) };
    default:
      walk.within.pop();
      throw unsupportedValue(value, walk.within, `an instance of ${kindOf(value)}`);
  }
}

function revive(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) return reviveList(value);
  const keys = Object.keys(value);
  if (!isTagged(keys)) return reviveFields(value as Fields);
  const content = (value as Fields)[keys[0]!];
  if (!isValidTag(keys[0]!, content)) throw NOT_A_TAG;
  return reviveKind(keys[0]!, content);
}

/** Whether encode() could have written this tag with this content. */
function isValidTag(kind: string, content: unknown): boolean {
  switch (kind) {
    case '$undefined':
      return content === true;
    case '$number':
      return matchesPattern(content, /^(-0|NaN|-?Infinity)$/);
    case '$bigint':
      return matchesPattern(content, /^-?\d+$/);
    case '$date':
      return content === null || matchesPattern(content, /^[+-]?\d+-\d\d-\d\dT[\d:]{8}\.\d{3}Z$/);
    case '$map':
      return (
        Array.isArray(content) && content.every(pair => Array.isArray(pair) && pair.length === 2)
      );
    case '$set':
      return Array.isArray(content);
    case '$bytes':
    case '$buffer':
      return (
        typeof content === 'string' && content.length % 4 === 0 && !/[^A-Za-z\d+/=]/.test(content)
      );
    case '$dictionary':
      return isFields(content);
    default:
      return kind === '$plain' && isFields(content) && isTagged(Object.keys(content));
  }
}

function matchesPattern(value: unknown, form: RegExp): boolean {
  return typeof value === 'string' && form.test(value);
}

function isFields(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function reviveKind(kind: string, content: unknown): unknown {
  switch (kind) {
    case '$undefined':
      return undefined;
    case '$number':
      return Number(content);
    case '$bigint':
      return BigInt(content as string);
    case '$date':
      return new Date((content as string | null) ?? Number.NaN);
    case '$map':
      return reviveMap(content as [unknown, unknown][]);
    case '$set':
      return new Set(reviveList(content as unknown[]));
    case '$bytes':
      return fromBase64(content as string);
    case '$buffer':
      return toBuffer(fromBase64(content as string));
    case '$dictionary':
      return Object.assign(Object.create(null), revive(content));
    default:
      return reviveFields(content as Fields);
  }
}

function reviveMap(pairs: readonly [unknown, unknown][]): Map<unknown, unknown> {
  const map = new Map<unknown, unknown>();
  for (const [key, value] of pairs) map.set(revive(key), revive(value));
  return map;
}

/** Changes the list in place: it is fresh from JSON.parse(). */
function reviveList(list: unknown[]): unknown[] {
  for (let i = 0; i < list.length; i++) list[i] = revive(list[i]);
  return list;
}

function reviveFields(fields: Fields): Fields {
  for (const key of Object.keys(fields)) {
    const value = revive(fields[key]);
    if (value !== fields[key]) setField(fields, key, value);
  }
  return fields;
}

/** Sets an own property. A plain assignment to `__proto__` would change the prototype instead. */
function setField(fields: Fields, key: string, value: unknown): void {
  if (key !== '__proto__') fields[key] = value;
  else Object.defineProperty(fields, key, { value, enumerable: true, configurable: true });
}

function isTagged(keys: readonly string[]): boolean {
  return keys.length === 1 && keys[0]!.startsWith('$');
}

/** Also accepts plain objects of another realm, such as those of Jest's sandbox. */
function isPlain(value: object): boolean {
  const prototype: unknown = Object.getPrototypeOf(value);
  if (prototype === Object.prototype) return true;
  return prototype !== null && Object.getPrototypeOf(prototype) === null;
}

/** The name of the built-in class, checked against the value: a user's class may also be called Map. */
function kindOf(value: object): string {
  const prototype = Object.getPrototypeOf(value) as object | null;
  if (prototype === null) return 'null';
  const name = String(prototype.constructor?.name ?? '');
  if (name === '') return 'a class without a name';
  const tag = Object.prototype.toString.call(value).slice(8, -1);
  const isBuiltIn = tag === name || (name === 'Buffer' && tag === 'Uint8Array');
  return isBuiltIn ? name : `the class ${name}`;
}

/**
 * The texts of the encoder's errors must not change. They become part of the reply to a command whose result can't be
 * encoded, and nodes of different releases compare their replies.
 */
function unsupportedValue(value: unknown, within: readonly object[], what: string): TypeError {
  const steps = [...within, value].slice(1);
  const place = steps.map((step, i) => stepTo(within[i]!, step)).join('');
  const text = place === '' ? `it is ${what}` : `${place} is ${what}`;
  const next = 'Use plain data, Map, Set, Date, BigInt and Uint8Array, or a codec of your own';
  return new TypeError(`${text}, which can't be kept. ${next}`);
}

function tooDeep({ isState, within }: EncodeState): TypeError {
  const place = isState
    ? within
        .slice(1, 4)
        .map((step, i) => stepTo(within[i]!, step))
        .join('')
    : 'it';
  return new TypeError(`${place} is nested more than ${within.length} deep`);
}

function stepTo(parent: object, child: unknown): string {
  if (Array.isArray(parent)) return `[${parent.indexOf(child)}]`;
  if (parent instanceof Map) {
    for (const [key, value] of parent) if (value === child) return `.get(${JSON.stringify(key)})`;
    return '.keys()';
  }
  if (parent instanceof Set) return '.values()';
  return `.${Object.keys(parent).find(key => (parent as Fields)[key] === child)}`;
}

function toBase64(bytes: Uint8Array, walk: EncodeState): string {
  walk.count('{"$bytes":""'.length + (bytes.length * 4) / 3);
  const buffer = bufferOver(bytes);
  if (buffer !== null) return buffer.toString('base64');
  let text = '';
  for (let at = 0; at < bytes.length; at += BASE64_BYTES_AT_ONCE) {
    // Avoid the spread operator, which reads the bytes one by one through an iterator.
    const part: ArrayLike<number> = bytes.subarray(at, at + BASE64_BYTES_AT_ONCE);
    text += btoa(Reflect.apply(String.fromCharCode, null, part));
  }
  return text;
}

function fromBase64(base64: string): Uint8Array {
  const text = atob(base64);
  const bytes = new Uint8Array(text.length);
  const buffer = bufferOver(bytes);
  if (buffer !== null) buffer.write(text, 'latin1');
  else for (let i = 0; i < text.length; i++) bytes[i] = text.charCodeAt(i);
  return bytes;
}

interface NodeBuffer {
  toString(encoding: 'base64'): string;
  write(text: string, encoding: 'latin1'): number;
}

/** Returns a Buffer with the same memory. Null for few bytes, and on a runtime without Buffer. */
function bufferOver(bytes: Uint8Array): NodeBuffer | null {
  const { Buffer } = globalThis as {
    Buffer?: { from(memory: ArrayBufferLike, offset: number, length: number): NodeBuffer };
  };
  if (Buffer === undefined || bytes.length < NATIVE_BYTES_MIN) return null;
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
}

/** Converts to a Buffer, or returns the bytes as they are on a runtime without Buffer, such as a browser. */
function toBuffer(bytes: Uint8Array): Uint8Array {
  const { Buffer } = globalThis as { Buffer?: { from(bytes: Uint8Array): Uint8Array } };
  return Buffer === undefined ? bytes : Buffer.from(bytes);
}

export interface Codec<T> {
  encode(value: T): Uint8Array;
  decode(bytes: Uint8Array): T;
}
