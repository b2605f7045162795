// Hashes the state of an objectMachine() in one slice. The order of properties, maps and sets is ignored, because a
// correct migrate() may change it.

import { STATE_DEPTH_MAX, withAssignedPrototype } from '../../../core/base/json-codec.ts';
import type { Slice } from '../formats/table-commands.ts';
import { costOf, mix, mixValue, NO_SLICE } from '../interfaces/state-scanner.ts';

/** The most values in a state that is compared. Hashing blocks the event loop, so a larger state is not compared. */
export const STATE_VALUES_MAX = 500_000;
/** A state with more fields is a dictionary, whose keys may be users' data. */
const NAMED_FIELDS_MAX = 32;

export function scanObject(state: object): Slice {
  const budget = { left: STATE_VALUES_MAX };
  const fields = withAssignedPrototype(state) as Record<string, unknown>;
  const names = Symbol.iterator in fields ? [] : Object.keys(fields);
  const parts: Slice['parts'] =
    names.length === 0 || names.length > NAMED_FIELDS_MAX
      ? [['state', hashOf(state, budget, 0)]]
      : names.sort().map(name => [`state.${name.slice(0, 64)}`, hashOf(fields[name], budget, 1)]);
  return budget.left < 0 ? NO_SLICE : { parts, next: null };
}

/** The hash of a value of any size. Values that a scan takes for equal have the same one. */
export function hashOfData(value: unknown): number {
  return hashOf(value, { left: Number.POSITIVE_INFINITY }, 0);
}

function hashOf(given: unknown, budget: { left: number }, depth: number): number {
  budget.left -= depth > STATE_DEPTH_MAX ? STATE_VALUES_MAX : costOf(given);
  if (budget.left < 0) return 0;
  if (typeof given !== 'object' || given === null || ArrayBuffer.isView(given))
    return mixValue(0, given);
  let hash = 0;
  if (Array.isArray(given)) {
    for (let i = 0; i < given.length && budget.left >= 0; i++)
      hash = mix(hash, hashOf(given[i], budget, depth + 1));
    return mix(hash, 1);
  }
  const value = withAssignedPrototype(given);
  if (value instanceof Date) return mixValue(2, value.getTime());
  if (value instanceof Map || value instanceof Set) {
    for (const [key, item] of value.entries()) {
      if (budget.left < 0) break;
      const ofItem = value instanceof Map ? hashOf(item, budget, depth + 1) : 0;
      hash = (hash + mix(mix(3, hashOf(key, budget, depth + 1)), ofItem)) | 0;
    }
    return mix(hash, 3);
  }
  for (const key of Object.keys(value)) {
    if (budget.left < 0) break;
    hash =
      (hash + mixValue(hashOf((value as Record<string, unknown>)[key], budget, depth + 1), key)) |
      0;
  }
  return mix(hash, 4);
}
