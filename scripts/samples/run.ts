// The samples of `kontiki run`: the disks of three killed members and their backup, once with --file-only and once with
// --dir, and a cluster of one that was stopped.

import { mkdtempDisposableSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import {
  isAlive,
  Launchers,
  type Member,
  type Start,
  until,
  withDir,
} from '../../test/library/run/launchers.ts';
import { pack } from '../../test/support/stored/archive.ts';
import {
  EARLY_WRITES,
  FOLDER_WRITES,
  inFolder,
  LATE_WRITES,
  PEER_PORTS,
} from '../../test/support/stored/run-data.ts';

interface ThreeMembers {
  readonly cli: string;
  readonly hasDir: boolean;
  /** The paths of the two archives. */
  readonly disks: string;
  readonly backup: string;
}

/** A write reaches the backup within about three seconds. */
const BACKUP_DELAY_MS = 8000;

export async function sampleRun(build: string, into: string): Promise<void> {
  const cli = join(build, 'dist', 'cli', 'main.js');
  const at = (name: string): string => join(into, `${name}.tar.br`);
  await sampleThree({ cli, hasDir: false, disks: at('run-three'), backup: at('run-backup') });
  await sampleThree({
    cli,
    hasDir: true,
    disks: at('run-folder'),
    backup: at('run-folder-backup'),
  });
  await sampleOne(cli, at('run-one'));
}

async function sampleThree({ cli, hasDir, disks, backup }: ThreeMembers): Promise<void> {
  using backups = mkdtempDisposableSync(join(tmpdir(), 'kontiki-backups-'));
  const start = (member: Member): Start => ({
    cli,
    flags: ['--backup', backups.path],
    ...(hasDir && withDir(member)),
  });
  await using cluster = await Launchers.create(3, start, PEER_PORTS);
  await cluster.startAll();
  // The first backup is made now, so all writes are in the segments of its log.
  await pause(BACKUP_DELAY_MS);
  for (const isLate of [false, true]) {
    const active = await cluster.active();
    await write(active, isLate ? LATE_WRITES : EARLY_WRITES);
    if (hasDir) await active.call('eval', inFolder(FOLDER_WRITES[isLate ? 'late' : 'early']));
    await pause(BACKUP_DELAY_MS);
    if (isLate) await cluster.stopAll('SIGKILL');
    else await active.stop('SIGKILL');
    await until(
      () => !isAlive(active.group),
      () => 'the application still runs',
    );
  }
  rmSync(join(cluster.folder, 'starts'));
  pack(cluster.folder, disks);
  pack(backups.path, backup);
}

async function sampleOne(cli: string, file: string): Promise<void> {
  await using cluster = await Launchers.start(1, () => ({ cli }));
  const member = cluster.members[0]!;
  await write(member, [...EARLY_WRITES, ...LATE_WRITES]);
  await member.stop();
  pack(member.folder, file);
}

async function write(member: Member, statements: readonly string[]): Promise<void> {
  for (const sql of statements) await member.call('sql', sql);
}
