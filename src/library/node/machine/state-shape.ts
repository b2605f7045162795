// The two ways in which a restored state would differ from one that a replay of the whole log builds: it lacks the fields
// that a newer program has added to its initial state, and an object that it had in two places becomes two objects.

import { jsonCodec } from '../../../core/base/json-codec.ts';

/** The property of an objectMachine() that returns a new copy of its initial state. It is shared by all copies of the package. */
export const INITIAL_STATE: unique symbol = Symbol.for('kontiki.initialState');

/** The property of an objectMachine() with the functions that its apply() calls. */
export const COMMANDS: unique symbol = Symbol.for('kontiki.commands');

/** A stored format: the names of a plain object's fields, each with its own fields. Null for any other value. */
type FieldNames = [name: string, fields: FieldNames][] | null;
type Fields = Record<string, unknown>;

const DEPTH_MAX = 16;
/** Bounds the memory of the search for shared objects. */
const OBJECTS_MAX = 2_000_000;

export function encodeFieldNames(initial: unknown): Uint8Array {
  return jsonCodec.encode(namesOf(initial, 0));
}

/** Adds the fields that `initial` has, and that neither the state has nor the initial state of the program that saved it. */
export function addNewFields(state: unknown, initial: unknown, savedNames: Uint8Array): void {
  add(state, initial, jsonCodec.decode(savedNames) as FieldNames);
}

function namesOf(value: unknown, depth: number): FieldNames {
  if (!isFields(value) || depth === DEPTH_MAX) return null;
  return Object.keys(value)
    .sort()
    .map(name => [name, namesOf(value[name], depth + 1)]);
}

function add(state: unknown, initial: unknown, names: FieldNames): void {
  if (names === null || !isFields(state) || !isFields(initial)) return;
  const known = new Map(names);
  for (const [name, value] of Object.entries(initial)) {
    if (Object.hasOwn(state, name)) add(state[name], value, known.get(name) ?? null);
    else if (!known.has(name)) state[name] = value;
  }
}

function isFields(value: unknown): value is Fields {
  return Object.prototype.toString.call(value) === '[object Object]';
}

/** Whether the state has one object in two places. Dates and bytes do not count, because programs hardly ever change them. */
export function hasSharedObject(state: unknown): boolean {
  const seen = new Set<object>([[state]]);
  for (const parent of seen) {
    const isCollection = parent instanceof Map || parent instanceof Set;
    const children = isCollection ? [...parent.values()] : Object.values(parent);
    for (const child of parent instanceof Map ? [...children, ...parent.keys()] : children) {
      if (
        typeof child !== 'object' ||
        child === null ||
        child instanceof Date ||
        ArrayBuffer.isView(child)
      )
        continue;
      if (seen.has(child)) return true;
      if (seen.size < OBJECTS_MAX) seen.add(child);
    }
  }
  return false;
}
