// The fingerprint of an instance's state at one index, and the rule by which two fingerprints count as equal.
// Fingerprints are stored as JSON.

import { NO_SLICE } from '../../node/interfaces/state-scanner.ts';
import { hashOfData } from '../../node/machine/object-scanner.ts';
import type { KeptState } from '../state/kept-state.ts';

/** Sums over the commands that a state has applied since a round last found it equal to the kept state. */
export interface Tally {
  /** The sum of the checksums of the commands' results. */
  results: number;
  refusals: number;
}

export interface Fingerprint extends Readonly<Tally> {
  /** The commandVersion if the program has a migrate(), and 0 otherwise. */
  readonly migration: number;
  /** The checksum of the field names in the initial state. */
  readonly shape: number;
  /** The hashes of the state's fields. Empty if the state can't be scanned. */
  readonly parts: readonly (readonly [name: string, hash: number, shape: number])[];
}

export function fingerprintOf(
  { state, version }: KeptState,
  tally: Tally,
  scans: boolean,
): Fingerprint {
  const shape = hashOfData(state.initialNames);
  const fields = new Map(
    state.initialNames?.map(([name, inner]) => [`state.${name}`, hashOfData(inner)]),
  );
  const { parts } = scans ? state.scanOwnFields(null) : NO_SLICE;
  return {
    ...tally,
    migration: state.description.object?.migrates ? version : 0,
    shape,
    parts: parts.map(([name, hash]) => [name, hash, fields.get(name) ?? shape]),
  };
}

/**
 * Returns the name of what differs between two states, or null if they count as equal. Fields are compared if they have
 * the same shape in both programs. Otherwise the results of the commands are compared. A field that only one of the two
 * programs has is not a difference.
 */
export function differenceOf(a: Fingerprint, b: Fingerprint): string | null {
  const ofResults = a.results === b.results ? null : 'the results of its commands';
  if (a.migration !== b.migration || a.parts.length === 0 || b.parts.length === 0) return ofResults;
  const pairs = a.parts.flatMap(([name, hash, shape]) => {
    const other = b.parts.find(part => part[0] === name);
    return other ? [{ name, isEqual: other[1] === hash, isComparable: other[2] === shape }] : [];
  });
  const differing = pairs.find(({ isComparable, isEqual }) => isComparable && !isEqual);
  if (differing !== undefined) return differing.name;
  if (a.shape === b.shape)
    return pairs.length === Math.max(a.parts.length, b.parts.length) ? null : 'state';
  return pairs.length > 0 && pairs.every(({ isEqual }) => isEqual) ? null : ofResults;
}
