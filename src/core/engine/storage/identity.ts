// The file `identity` records, in a few human-readable lines, which node and cluster a data directory belongs to. It
// also records whether the node has ever had a log, so that a deleted log is noticed: a node that has forgotten its
// vote must not return under its old identity. The replica id (`birth`) distinguishes this directory from any other
// directory of the same node.

import { crc32c } from '../wire/crc32c.ts';
import { derivedBirth } from '../wire/derived-identity.ts';
import { WIRE_VERSION } from '../wire/message.ts';
import { type Disk, readSmallFile } from './disk.ts';
import { DAMAGE_ADVICE, type Identity, StorageError } from './log-store.ts';

export const IDENTITY_FILE = 'identity';
/** The format of a directory that is empty, or that 0.2 or older has written. */
const FIRST_FORMAT = 1;
const NEWEST_FORMAT = WIRE_VERSION;
const VERSION = /^kontiki data directory\nformat (\d{1,9})\n/;
const FORMAT =
  /^kontiki data directory\nformat (\d{1,9})\ncluster (\d{1,16})\nnode (\d{1,16})\n(?:birth (\d{1,16})\n)?state (new|begun)\nchecksum ([0-9a-f]{8})\n$/;

export interface StoredIdentity extends Identity {
  /** bootstrap() has completed: there must be a log. */
  readonly begun: boolean;
}

/** Reads the identity file; null if there is none. `names` lists the data directory. */
export async function readIdentity(
  disk: Disk,
  names: readonly string[],
): Promise<StoredIdentity | null> {
  if (!names.includes(IDENTITY_FILE)) return null;
  const text = new TextDecoder().decode(await readSmallFile(disk, IDENTITY_FILE));
  const version = Number(VERSION.exec(text)?.[1] ?? 0);
  if (version > NEWEST_FORMAT && !hasDamagedFormat(text)) throw newerError(disk, version);
  const match = FORMAT.exec(text);
  const checked = text.slice(0, text.lastIndexOf('checksum '));
  if (match === null || checksum(checked) !== match[6]) {
    throw new StorageError(
      'CORRUPT',
      `${disk.describe(IDENTITY_FILE)} is damaged, so it is unknown whose data this is. ${DAMAGE_ADVICE}`,
    );
  }
  return {
    clusterId: Number(match[2]),
    nodeId: Number(match[3]),
    ...(match[4] === undefined ? {} : { birth: Number(match[4]) }),
    ...(version === FIRST_FORMAT ? {} : { formats: version }),
    begun: match[5] === 'begun',
  };
}

/** Detects a version number raised by a flipped bit: the checksum then matches one of the known versions. */
function hasDamagedFormat(text: string): boolean {
  const [checked = '', sum] = text.split('checksum ');
  const known = Array.from({ length: NEWEST_FORMAT }, (_, i) => `format ${i + 1}`);
  return known.some(line => `${checksum(checked.replace(/format \d+/, line))}\n` === sum);
}

function newerError(disk: Disk, version: number): StorageError {
  return new StorageError(
    'UNSUPPORTED_VERSION',
    `${disk.describe('')} was written by a newer Kontiki: it has format ${version}, and this release reads up to ` +
      `${NEWEST_FORMAT}. Start the release that wrote it, or a later one`,
  );
}

/** Writes or replaces the file, atomically and durably. */
export async function writeIdentity(disk: Disk, identity: StoredIdentity): Promise<void> {
  const { clusterId, nodeId, birth, begun, formats = FIRST_FORMAT } = identity;
  // Omit a derived replica id: the first release rejects a file with a `birth` line as damaged, and advises the
  // operator to empty the directory.
  const isImplied = birth === undefined || birth === derivedBirth(clusterId, nodeId);
  const lines =
    `kontiki data directory\nformat ${formats}\ncluster ${clusterId}\nnode ${nodeId}\n` +
    `${isImplied ? '' : `birth ${birth}\n`}state ${begun ? 'begun' : 'new'}\n`;
  await replaceFile(disk, IDENTITY_FILE, `${lines}checksum ${checksum(lines)}\n`);
}

/** Replaces a file's content atomically and durably. */
export async function replaceFile(disk: Disk, name: string, text: string): Promise<void> {
  const temporary = `${name}.tmp`;
  const file = await disk.open(temporary, 'ifMissing');
  await file.truncate(0);
  await file.write(0, new TextEncoder().encode(text));
  await file.sync();
  await file.close();
  await disk.rename(temporary, name);
  await disk.syncDir('');
}

/** The stored ids that may differ from the requested ones. If they do, the stored ids are used. */
export type Adopts = 'nothing' | 'cluster' | 'clusterAndNode';

export function checkIdentity(disk: Disk, stored: Identity, asked: Identity, adopts: Adopts): void {
  if (adopts === 'clusterAndNode') return;
  const isCluster = adopts === 'cluster' || stored.clusterId === asked.clusterId;
  if (isCluster && stored.nodeId === asked.nodeId) return;
  throw new StorageError(
    'IDENTITY_MISMATCH',
    `${disk.describe('')} belongs to node ${stored.nodeId} of cluster ${stored.clusterId}, but was ` +
      `opened as node ${asked.nodeId} of cluster ${asked.clusterId}. Check the data directory and ` +
      'the ids that the node was started with',
  );
}

export function checksum(text: string): string {
  return crc32c(new TextEncoder().encode(text)).toString(16).padStart(8, '0');
}
