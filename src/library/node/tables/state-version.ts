// The record in a snapshot that names the version of the state machine that wrote it. Backups and checkpoints hold the
// same image, and so the same record. Version 1 writes none, because no older version can exist.

import { KontikiError } from '../../../core/base/errors.ts';
import { jsonCodec } from '../../../core/base/json-codec.ts';
import type { Versioned } from '../interfaces/state-machine.ts';

export const STATE_VERSION = 'state-version';

/** A snapshot's record of the version that wrote it. The property names are a stored format. */
export interface StateVersion {
  /** The writer's `commandVersion`. */
  readonly version: number;
  /** The writer's `snapshotReadableFrom`, if it declares that. */
  readonly readableFrom?: number;
  /** The writer declares nothing, but its state has the shape of this older version. From cluster format 9 on. */
  readonly sameShapeAs?: number;
  /** The state descends from an undeclared snapshot of this version, which is newer than the writer's. */
  readonly restoredFrom?: number;
}

/** A state that its machine may have misread. */
export interface NewerState {
  readonly version: number;
  /** Another process has restored the newer snapshot, and this one a later snapshot of that process. */
  readonly isInherited: boolean;
}

type Declaration = Pick<Versioned<never>, 'commandVersion' | 'snapshotReadableFrom'>;

/** Encodes the version record of a snapshot. Returns null if the snapshot needs no record. */
export function encodeStateVersion(
  { commandVersion: version = 1, snapshotReadableFrom: readableFrom }: Declaration,
  newer: NewerState | null,
  sameShapeAs = version,
): Uint8Array | null {
  if (version === 1 && newer === null) return null;
  return jsonCodec.encode({
    version,
    ...(readableFrom !== undefined && { readableFrom }),
    ...(readableFrom === undefined && sameShapeAs < version && { sameShapeAs }),
    ...(newer !== null && { restoredFrom: newer.version }),
  } satisfies StateVersion);
}

/** Whether some program that can read a snapshot with this record could not read one of this machine. */
export function isNewShape(record: Uint8Array | undefined, readableFrom: number): boolean {
  const saved = record && (jsonCodec.decode(record) as StateVersion);
  return readableFrom > (saved?.readableFrom ?? saved?.version ?? 1);
}

export function writerVersion(record: Uint8Array | undefined): number {
  return record ? (jsonCodec.decode(record) as StateVersion).version : 1;
}

/**
 * Throws VERSION_AHEAD if the writer has declared that this machine can't read the snapshot.
 *
 * @param isOptional The log can replace the snapshot, so a doubt is enough to refuse it.
 */
export function checkStateVersion(
  record: Uint8Array | undefined,
  { commandVersion: own = 1 }: Declaration,
  isOptional = false,
): NewerState | null {
  if (record === undefined) return null;
  const saved = jsonCodec.decode(record) as StateVersion;
  const { version, sameShapeAs = version, restoredFrom = 0 } = saved;
  const readableFrom = saved.readableFrom ?? (isOptional ? sameShapeAs : undefined);
  if (readableFrom !== undefined && readableFrom > own) {
    const text = `the snapshot was written by version ${version} of the state machine, and can be read from version ${readableFrom} on. This node has version ${own}. No data is lost: upgrade the application on this node.`;
    throw new KontikiError('VERSION_AHEAD', 'unknown', text);
  }
  if (readableFrom === undefined && sameShapeAs > own) return { version, isInherited: false };
  return restoredFrom > own ? { version: restoredFrom, isInherited: true } : null;
}
