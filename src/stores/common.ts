// Limits and checks that the built-in stores share.

import { checkNumber, wrongValue } from '../base/check-options.ts';
import type { StoredLease } from './checkpoint-options.ts';

/** The number of states that the package's stores keep from saveAside(). */
export const ASIDE_KEPT = 10;

/** Throws INVALID_OPTION for a record that a store could not return as it was given. */
export function checkLease({ revision, value }: StoredLease): void {
  const isRevision = Number.isSafeInteger(revision) && revision > 0;
  checkNumber('lease.revision', revision, isRevision, 'a positive integer');
  if (typeof value !== 'string') throw wrongValue('lease.value', value, 'a string');
}
