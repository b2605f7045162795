// The samples in test/compat/samples, which scripts/samples.ts made with released builds.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { removeDirectory, temporaryDirectory } from '../process-ports.ts';
import type { ProcessCluster } from '../processes.ts';
import { RELEASED } from '../released.ts';
import { unpack } from './archive.ts';
import type { LibraryData } from './library-data.ts';
import { readContents, repeatSessions, type ServerData } from './server-data.ts';

export const RELEASES: readonly string[] = RELEASED;
/** Scheduled backups, library backups and checkpoints exist since 0.4. */
export const RELEASES_WITH_BACKUPS = RELEASES.slice(RELEASED.indexOf('de3bbbd'));
export const RELEASES_WITH_MACHINES = RELEASES.slice(RELEASED.indexOf('68ec00e'));
export const RELEASES_WITH_RUN = RELEASES.slice(RELEASED.indexOf('0fc000e'));
export const RELEASES_WITH_FOLDER = RELEASES.slice(RELEASED.indexOf('68ec00e'));

type SampleName =
  | 'server'
  | 'server-killed'
  | 'server-backup'
  | 'library'
  | 'library-backup'
  | 'checkpoint'
  | 'lagging'
  | 'machines'
  | 'run-three'
  | 'run-one'
  | 'run-backup'
  | `run-${'folder' | 'gained' | 'halfway'}${'' | '-backup'}`;

interface Expected {
  readonly server: ServerData;
  readonly library: LibraryData;
  /** The state in the library's backup and checkpoint. */
  readonly state?: object;
}

const samples = join(import.meta.dirname, '../../compat/samples');

export function sampleFile(release: string, name: SampleName): string {
  return join(samples, release, `${name}.tar.br`);
}

export class Sample implements Disposable {
  readonly directory = temporaryDirectory();

  constructor(release: string, name: SampleName) {
    unpack(sampleFile(release, name), this.directory);
  }

  [Symbol.dispose](): void {
    removeDirectory(this.directory);
  }
}

export function expectedOf(release: string): Expected {
  return JSON.parse(readFileSync(join(samples, release, 'expected.json'), 'utf8'));
}

/** As compareMember(), after a recovery has moved the revision ahead and compacted the history. */
export async function compareRecoveredMember(
  cluster: ProcessCluster,
  member: number,
  data: ServerData,
): Promise<void> {
  const keys = new Map<string, ServerData['revisions'][number]['puts'][number]>();
  for (const { puts, deleted } of data.revisions) {
    for (const put of puts) keys.set(put.key, put);
    for (const key of deleted) keys.delete(key);
  }
  const { revision, revisions } = await readContents(cluster.endpoints[member]!);
  expect(revision).toBeGreaterThan(data.revision + 1e9);
  expect(new Map(revisions[0]!.puts.map(put => [put.key, put]))).toEqual(keys);
  await compareMember(cluster, member, { ...data, revision, compacted: revision, revisions });
}

/** Compares all that a member answers, and that the sessions' writes have taken effect once. */
export async function compareMember(
  cluster: ProcessCluster,
  member: number,
  { sessions, ...contents }: ServerData,
): Promise<void> {
  const endpoint = cluster.endpoints[member]!;
  expect(await readContents(endpoint)).toEqual(contents);
  expect(await repeatSessions(endpoint, sessions)).toEqual(sessions);
  expect(await readContents(endpoint)).toEqual(contents);
}
