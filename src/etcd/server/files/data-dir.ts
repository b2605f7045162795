// The layout of a data directory, and checks that work without opening it.

import { withAdvice } from '../../../core/base/advice/advice.ts';
import type { Host } from '../../../core/base/host.ts';
import { join } from '../../../core/base/path.ts';
import type { PersistentState } from '../../../core/engine/raft/types.ts';
import { ConfigError } from '../config/config.ts';

/**
 * The index and term of a restored snapshot. A restored log begins after the index of a bootstrap entry, so a member that
 * comes later is sent the state.
 */
export const RESTORED_AT = { term: 1, index: 2 };

export function memberDir(dataDir: string): string {
  return join(dataDir, 'member');
}

/** Whether the directory already holds a member. If so, the settings for new members are ignored. */
export function hasMember(host: Host, dataDir: string): boolean {
  return host.files.existsSync(join(memberDir(dataDir), 'identity'));
}

/** Like hasMember(), but also true for a damaged member that has lost its identity file. */
export function hasMemberFiles(host: Host, dataDir: string): boolean {
  return ['identity', 'log', 'db'].some(name =>
    host.files.existsSync(join(memberDir(dataDir), name)),
  );
}

/**
 * Whether the directory holds etcd's data. etcd uses the same directory names, so a drop-in replacement can meet them.
 */
export function holdsEtcdData(host: Host, dataDir: string): boolean {
  const has = (name: string) => host.files.existsSync(join(memberDir(dataDir), name));
  return !hasMember(host, dataDir) && (has('wal') || has('snap'));
}

export function isFile(host: Host, dataDir: string): boolean {
  return host.files.statSync(dataDir)?.kind === 'file';
}

/** The temporary database into which a running member imports a backup. */
export function importingDir(dataDir: string): string {
  return join(memberDir(dataDir), 'db.importing');
}

/** The temporary directory in which a restore builds the member's directory. */
export function restoringDir(dataDir: string): string {
  return join(dataDir, 'restoring');
}

/**
 * Returns an error if a restore is unfinished, or null. A server started there would bootstrap an empty
 * cluster.
 */
export function unfinishedRestore(host: Host, dataDir: string): ConfigError | null {
  const directory = restoringDir(dataDir);
  if (hasMember(host, dataDir) || !host.files.existsSync(directory)) return null;
  return withAdvice(new ConfigError(`--data-dir: a restore into ${dataDir} has not finished`), {
    when: 'restoreEnded',
    action: 'repeatRestore',
    directory,
  });
}

/** Whether the log still begins with the restored backup. Other logs have no configuration entry at that index. */
export function isRestored(recovered: PersistentState | null): boolean {
  return recovered?.snapshot.configIndex === RESTORED_AT.index;
}

/** Whether no leader has written to the log since the restore. */
export function holdsOnlyBackup(recovered: PersistentState | null): boolean {
  return (
    isRestored(recovered) &&
    recovered!.snapshot.last.index === RESTORED_AT.index &&
    recovered!.entries.length === 0
  );
}
