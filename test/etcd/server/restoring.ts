// Steps of the tests of a restore at an empty start.

import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { backupFileName } from '../../../src/etcd/server/backup/backup-dir.ts';
import { runHere } from '../../cli/program.ts';
import type { ProcessCluster } from '../../support/processes.ts';

export function backupDirOf(cluster: ProcessCluster): string {
  return join(cluster.directory, 'backups');
}

/** The flags of a member that restores, and makes no backups of its own. */
export function restoreFlags(cluster: ProcessCluster): string[] {
  return [`--backup-dir=${backupDirOf(cluster)}`, '--backup-schedule=off'];
}

/** Saves a snapshot under the name of a scheduled backup, and returns its path. */
export async function saveBackup(cluster: ProcessCluster, ...flags: string[]): Promise<string> {
  mkdirSync(backupDirOf(cluster), { recursive: true });
  const name = backupFileName({ time: Date.now(), cluster: 'a', revision: 1 });
  const path = join(backupDirOf(cluster), name);
  const save = ['snapshot', 'save', path, '--endpoints', cluster.member(0).endpoint];
  expect(await runHere([...save, ...flags])).toMatchObject({ code: 0 });
  return path;
}

export async function loseAllVolumes(cluster: ProcessCluster): Promise<void> {
  await cluster.killAll();
  for (const { dataDir } of cluster.members) rmSync(dataDir, { recursive: true, force: true });
}
