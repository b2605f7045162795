// Makes a sample of what a build stores, for the tests that open it with today's code:
//
//   git worktree add DIRECTORY COMMIT, then there: npm ci && npm run build
//   npx tsx scripts/samples.ts DIRECTORY NAME
//
// It goes to test/compat/samples/NAME: data directories of a server's three members, stopped in order and killed,
// those of an embedded cluster, a backup of each, a checkpoint, what the build itself answered about them, the
// logs of its state machines, and the data of `kontiki run`. The build must be 0.13 or later.

import { execFileSync } from 'node:child_process';
import { mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { systemHost } from '../src/core/base/system-host.ts';
import { listBackups } from '../src/etcd/server/backup/backup-dir.ts';
import { removeDirectory, temporaryDirectory } from '../test/support/process-ports.ts';
import { until } from '../test/support/process-wait.ts';
import { ProcessCluster } from '../test/support/processes.ts';
import { pack } from '../test/support/stored/archive.ts';
import { readState, startInstance, writeSchedule } from '../test/support/stored/library-backups.ts';
import { Ledger, LIBRARY_SETTINGS, writeLibraryData } from '../test/support/stored/library-data.ts';
import {
  readContents,
  type ServerData,
  writeLast,
  writeServerData,
} from '../test/support/stored/server-data.ts';
import { root } from './lib.mjs';
import { sampleMachines } from './samples/machines.ts';
import { sampleRun } from './samples/run.ts';

/** Below the ports that tests take, so that nobody answers there when the data is opened elsewhere. */
const PORTS = [11_501, 11_502, 11_503, 11_511, 11_512, 11_513];
const FLAGS = ['--snapshot-count', '150', '--snapshot-catchup-entries', '20'];

async function sampleServer(build: string, into: string): Promise<ServerData> {
  const directory = temporaryDirectory();
  const backups = temporaryDirectory();
  const command = [process.execPath, join(build, 'dist', 'cli', 'main.js'), 'serve'];
  const cluster = await ProcessCluster.start({ command, directory, flags: FLAGS, ports: PORTS });
  try {
    return await cluster.explain(async () => {
      const endpoint = cluster.endpoints[await cluster.leader()]!;
      const sessions = await writeServerData(endpoint);
      await cluster.converged();
      await writeLast(endpoint);
      await cluster.killAll();
      packMembers(cluster, join(into, 'server-killed.tar.br'));
      for (const member of cluster.members) member.spawn([`--backup-dir=${backups}`]);
      await cluster.ready();
      await until(
        'a backup is made',
        async () => (await listBackups(systemHost, backups)).length > 0,
      );
      const contents = await readContents(cluster.endpoints[0]!);
      for (const member of cluster.members) await member.terminate();
      packMembers(cluster, join(into, 'server.tar.br'));
      pack(backups, join(into, 'server-backup.tar.br'));
      return { ...contents, sessions };
    });
  } finally {
    await cluster.stop();
    removeDirectory(directory);
    removeDirectory(backups);
  }
}

function packMembers({ directory, members }: ProcessCluster, file: string): void {
  for (const { logFile } of members) rmSync(logFile);
  pack(directory, file);
}

async function sampleLibrary(build: string, into: string) {
  const library = await import(pathToFileURL(join(build, 'dist', 'node', 'index.js')).href);
  const directory = temporaryDirectory();
  const backups = temporaryDirectory();
  const settings = { ...LIBRARY_SETTINGS, dir: directory, machine: () => new Ledger() };
  const cluster = await library.devCluster(3, settings);
  try {
    await cluster.leader();
    const data = await writeLibraryData(cluster);
    const [node] = cluster.nodes;
    await writeSchedule(node);
    const state = await readState(node);
    await library.backupDirectory(backups).save(await node.backup());
    await cluster.close();
    pack(directory, join(into, 'library.tar.br'));
    pack(backups, join(into, 'library-backup.tar.br'));
    await replaceByCheckpoint(library, backups);
    pack(backups, join(into, 'checkpoint.tar.br'));
    return { library: data, state };
  } finally {
    await cluster.close();
    removeDirectory(directory);
    removeDirectory(backups);
  }
}

async function replaceByCheckpoint(library: Parameters<typeof startInstance>[0], backups: string) {
  const files = readdirSync(backups);
  const instance = await startInstance(library, backups);
  await instance.ready;
  await instance.close();
  for (const file of files) rmSync(join(backups, file));
}

const [build, name] = process.argv.slice(2);
if (build === undefined || name === undefined) {
  console.error('usage: npx tsx scripts/samples.ts BUILD_DIRECTORY NAME');
  process.exit(2);
}
const into = join(root, 'test/compat/samples', name);
mkdirSync(into, { recursive: true });
const expected = {
  server: await sampleServer(resolve(build), into),
  ...(await sampleLibrary(resolve(build), into)),
};
await sampleMachines(resolve(build), into);
await sampleRun(resolve(build), into);
const file = join(into, 'expected.json');
writeFileSync(file, JSON.stringify(expected, null, 2));
execFileSync('npx', ['biome', 'format', '--write', file], { cwd: root, stdio: 'inherit' });
process.exit(0);
