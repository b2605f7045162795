// Makes the chosen backup the only one in a new backup directory, and stops all members. Helm then creates the
// StatefulSet again with new data directories, and the empty members restore that backup.

import { spawnSync } from 'node:child_process';
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { call, fail, pod, statefulSet, waitFor } from './api.mjs';

/** The server ignores files with other names. */
const BACKUP_NAME = /^kontiki-\d{8}T\d{6}Z-[0-9a-f]+-\d+\.db$/;

const [name, id, lastId, file, directory, ...pods] = process.argv.slice(2);
/** Holds the name under which this hook has put the file into the directory. */
const marker = join(directory, '.staged');
const live = await call('GET', statefulSet(name));
if (live?.metadata.annotations?.['kontiki/restore-id'] !== id) {
  mkdirSync(directory, { recursive: true });
  const backups = readdirSync(directory).filter(entry => BACKUP_NAME.test(entry));
  // A cluster that has run under this id has added a backup of its own. After an uninstall, that cluster continues.
  const staged = existsSync(marker) ? readFileSync(marker, 'utf8') : null;
  if (backups.every(entry => entry === staged)) stage(backups);
  else if (live !== null || id !== lastId)
    fail(`restore.id=${id} was used before. Choose a new one.`);
  await stopMembers();
}

function stage(leftovers) {
  const part = join(directory, '.restore.part');
  try {
    copyFileSync(file, part);
  } catch (error) {
    fail(`Can't copy restore.file, and the cluster is unchanged: ${error.message}`);
  }
  if (spawnSync('kontiki', ['snapshot', 'status', part], { stdio: 'inherit' }).status !== 0) {
    rmSync(part);
    fail(`${file} is not an intact snapshot. The cluster is unchanged.`);
  }
  const time = statSync(file)
    .mtime.toISOString()
    .replace(/[-:]|\.\d+/g, '');
  // The cluster id 0 marks a file that an operator chose, which the server restores whatever its lineage.
  const staged = `kontiki-${time}-0-0.db`;
  for (const entry of leftovers) rmSync(join(directory, entry));
  writeFileSync(marker, staged, { flush: true });
  renameSync(part, join(directory, staged));
}

async function stopMembers() {
  // With Orphan the volumes stay, whatever the retention policy is.
  await call('DELETE', `${statefulSet(name)}?propagationPolicy=Orphan`);
  await waitFor(statefulSet(name), object => object === null);
  for (const member of pods) await call('DELETE', pod(member));
  for (const member of pods) await waitFor(pod(member), object => object === null);
}
