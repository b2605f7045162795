// The two ways in which a restored state would differ from one that a replay of the whole log builds: it lacks the fields
// that a newer program has added to its initial state, and an object that it had in two places becomes two objects.

import { withAssignedPrototype } from '../../../core/base/json-codec.ts';

/** The property of an objectMachine() that returns a new copy of its initial state. It is shared by all copies of the package. */
export const INITIAL_STATE: unique symbol = Symbol.for('kontiki.initialState');

/** The property of an objectMachine() with the functions that its apply() calls. */
export const COMMANDS: unique symbol = Symbol.for('kontiki.commands');

/** The property of an objectMachine()'s apply() with its types. A wrapper that replaces apply() may know others. */
export const TYPES: unique symbol = Symbol.for('kontiki.types');
/** The property of an objectMachine() that says whether it has a migrate(). */
export const MIGRATES: unique symbol = Symbol.for('kontiki.migrates');

/** A stored format: the names of a plain object's fields, each with its own fields. Null for any other value. */
export type FieldNames = [name: string, fields: FieldNames][] | null;
type Fields = Record<string, unknown>;

const DEPTH_MAX = 16;
/** Bounds the memory of the search for shared objects. */
const OBJECTS_MAX = 2_000_000;

export function fieldNamesOf(initial: unknown): FieldNames {
  return namesOf(initial, 0);
}

/** `own`, and the saved names that the state still has. Those come from another release, as after a rollback. */
export function withForeignNames(own: FieldNames, saved: FieldNames, state: unknown): FieldNames {
  if (own === null || saved === null || !isFields(state)) return own;
  const all = new Map(own);
  for (const [name, fields] of saved) {
    if (!Object.hasOwn(state, name)) continue;
    all.set(name, all.has(name) ? withForeignNames(all.get(name)!, fields, state[name]) : fields);
  }
  return [...all].sort(([a], [b]) => (a < b ? -1 : 1));
}

/** A shallow copy of the state without the fields that are in `all` but not in `own`. */
export function withoutForeignFields(state: unknown, own: FieldNames, all: FieldNames): unknown {
  if (own === null || all === null || !isFields(state)) return state;
  if (JSON.stringify(own) === JSON.stringify(all)) return state;
  const copy = { ...withAssignedPrototype(state) } as Fields;
  const known = new Map(own);
  for (const [name, fields] of all) {
    if (!known.has(name)) delete copy[name];
    else if (Object.hasOwn(copy, name))
      copy[name] = withoutForeignFields(copy[name], known.get(name)!, fields);
  }
  return copy;
}

function namesOf(value: unknown, depth: number): FieldNames {
  if (!isFields(value) || depth === DEPTH_MAX) return null;
  return Object.keys(value)
    .sort()
    .map(name => [name, namesOf(value[name], depth + 1)]);
}

/** Adds the fields of `initial` that are neither in the state nor among the names of the program that saved it. */
export function addNewFields(state: unknown, initial: unknown, names: FieldNames): void {
  if (names === null || !isFields(state) || !isFields(initial)) return;
  const known = new Map(names);
  for (const [name, value] of Object.entries(initial)) {
    if (Object.hasOwn(state, name)) addNewFields(state[name], value, known.get(name) ?? null);
    else if (!known.has(name)) state[name] = value;
  }
}

function isFields(value: unknown): value is Fields {
  return Object.prototype.toString.call(value) === '[object Object]';
}

/** Object.freeze() does not protect the entries of a Map or Set. */
function isFrozen(value: object): boolean {
  return Object.isFrozen(value) && !(value instanceof Map || value instanceof Set);
}

/** Whether the state has one changeable object in two places. Programs hardly ever change dates and bytes. */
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
      if (seen.has(child) && !isFrozen(child)) return true;
      if (seen.size < OBJECTS_MAX) seen.add(child);
    }
  }
  return false;
}
