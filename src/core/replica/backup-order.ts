// The sequence of the backups in a directory (docs/reference/backups.md). A backup's sort key is its name. If that would
// not sort last, as after a wrong clock, the key is the last name with a counter, and is stored as an empty marker file:
//
//     .order-v1+NAME+LAST_NAME+COUNTER
//
// 0.4 gives each backup a name after the last one, so its files take their place in the same sequence.

import type { StoredBackup } from '../members/start/choose-backup.ts';
import { SKEW_MS_MAX } from './backup-policy.ts';

const MARKER = /^\.order-v1\+([^+]+)\+([^+]+\+\d{9})$/;

/** The sort keys of the backups by their names, oldest first. */
export type Sequence = ReadonlyMap<string, string>;
export type NameFilter = (name: string) => boolean;

export function sequenceOf(files: readonly string[], isBackup: NameFilter): Sequence {
  const sorted = files.toSorted();
  const keys = new Map(sorted.filter(isBackup).map(name => [name, name]));
  for (const file of sorted) {
    const [, name = '', key = ''] = MARKER.exec(file) ?? [];
    if (keys.has(name)) keys.set(name, key);
  }
  return new Map([...keys].sort(([, a], [, b]) => Number(a > b) - Number(a < b)));
}

/** The marker that puts a new backup last, or null if its name does. */
export function nextMarker(sequence: Sequence, name: string): string | null {
  const [last = '', counter = 0] = [...sequence.values()].at(-1)?.split('+') ?? [];
  return name > last ? null : markerOf(name, `${last}+${`${+counter + 1}`.padStart(9, '0')}`);
}

/** The markers of the removed backups, or all once the other names are in order. Remove them in the order given. */
export function obsoleteMarkers(sequence: Sequence, removed: readonly string[]): string[] {
  const left = [...sequence.keys()].filter(name => !removed.includes(name));
  const isSorted = left.every((name, i) => name > (left[i - 1] ?? ''));
  return [...sequence]
    .filter(([name, key]) => key !== name && (isSorted || removed.includes(name)))
    .map(([name, key]) => markerOf(name, key));
}

/**
 * Corrects the order of backups that are dated in the future. A copy of the directory may lack the markers. A future date
 * must then not outrank a later state of the same cluster, so such a backup moves before the first of those.
 */
export function misdatedFirst(backups: readonly StoredBackup[], wall: number): StoredBackup[] {
  const isFuture = ({ time }: StoredBackup) => time > wall + SKEW_MS_MAX;
  const isLater = (a: StoredBackup, b: StoredBackup) =>
    a.cluster === b.cluster &&
    (a.position - b.position || (a.lineage?.index ?? 0) - (b.lineage?.index ?? Infinity)) > 0;
  const future = backups.filter(isFuture);
  const withEarlier = (one: StoredBackup) =>
    isFuture(one) ? [one] : [...future.filter(other => isLater(one, other)), one];
  return [...new Set(backups.flatMap(withEarlier))];
}

function markerOf(name: string, key: string): string {
  return `.order-v1+${name}+${key}`;
}
