// The samples of `kontiki run`: the disks of three killed members, their backup, and a cluster of one that was stopped.

import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { isAlive, Launchers, type Member, until } from '../../test/library/run/launchers.ts';
import { removeDirectory, temporaryDirectory } from '../../test/support/process-ports.ts';
import { pack } from '../../test/support/stored/archive.ts';
import { EARLY_WRITES, LATE_WRITES, PEER_PORTS } from '../../test/support/stored/run-data.ts';

/** A write reaches the backup within about three seconds. */
const BACKUP_DELAY_MS = 8000;

export async function sampleRun(build: string, into: string): Promise<void> {
  const cli = join(build, 'dist', 'cli', 'main.js');
  const backups = temporaryDirectory();
  try {
    await sampleThree(cli, backups, join(into, 'run-three.tar.br'));
    pack(backups, join(into, 'run-backup.tar.br'));
  } finally {
    removeDirectory(backups);
  }
  await sampleOne(cli, join(into, 'run-one.tar.br'));
}

async function sampleThree(cli: string, backups: string, file: string): Promise<void> {
  const start = { cli, flags: ['--backup', backups] };
  await using cluster = await Launchers.create(3, () => start, PEER_PORTS);
  await cluster.startAll();
  // The first backup is made now, so all writes are in the segments of its log.
  await pause(BACKUP_DELAY_MS);
  for (const writes of [EARLY_WRITES, LATE_WRITES]) {
    const active = await cluster.active();
    await write(active, writes);
    await pause(BACKUP_DELAY_MS);
    if (writes === LATE_WRITES) await cluster.stopAll('SIGKILL');
    else await active.stop('SIGKILL');
    await until(
      () => !isAlive(active.group),
      () => 'the application still runs',
    );
  }
  rmSync(join(cluster.folder, 'starts'));
  pack(cluster.folder, file);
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
