// `kontiki snapshot restore`.

import { systemHost } from '../../core/base/system-host.ts';
import { checkExpandedOrFound } from '../../core/base/system-unexpanded.ts';
import { type RestoreSettings, restoreSnapshot } from '../../etcd/server/backup/restore.ts';
import { withSnapshot } from '../../etcd/server/backup/snapshot-file.ts';
import {
  CONFIG_DEFAULTS,
  type InitialCluster,
  initialCluster,
  listedUrls,
  splitList,
} from '../../etcd/server/config/config.ts';
import { systemServerHost } from '../../etcd/server/system-host.ts';
import type { CliContext } from '../terminal/context.ts';
import { reporting, usageError } from '../terminal/report.ts';
import { runSnapshotTask } from './snapshot-task.ts';
import type { CheckFlags } from './status.ts';

export interface RestoreFlags extends CheckFlags {
  readonly dataDir?: string;
  readonly walDir?: string;
  readonly name?: string;
  readonly initialCluster?: string;
  readonly initialAdvertisePeerUrls?: string;
  readonly initialClusterToken?: string;
  readonly bumpRevision?: number;
  readonly markCompacted: boolean;
  readonly dropPermissions: boolean;
}

export function restore(this: CliContext, flags: RestoreFlags, file: string): Promise<void> {
  return reporting(this, () => {
    checkExpandedOrFound('--data-dir', flags.dataDir ?? '');
    checkExpandedOrFound('--wal-dir', flags.walDir ?? '');
    return runSnapshotTask(this, {
      file,
      output: flags.output,
      done: 'restored',
      run: pause =>
        withSnapshot(systemHost, file, snapshot =>
          restoreSnapshot(systemServerHost, snapshot, settingsOf(flags), pause),
        ),
    });
  });
}

function settingsOf(flags: RestoreFlags): RestoreSettings {
  const { bumpRevision = 0, markCompacted } = flags;
  if (markCompacted !== (bumpRevision !== 0)) {
    throw usageError(
      '--bump-revision and --mark-compacted go together: with one alone, watchers would miss what the restore has undone.',
    );
  }
  const cluster = clusterOf(flags);
  return { ...flags, cluster, dataDir: flags.dataDir || `${cluster.self.name}.etcd` };
}

function clusterOf(flags: RestoreFlags): InitialCluster {
  const name = flags.name || CONFIG_DEFAULTS.name;
  const members = flags.initialCluster ?? '';
  const choices = [splitList(flags.initialAdvertisePeerUrls ?? ''), listedUrls(members, name)];
  return initialCluster({
    ...CONFIG_DEFAULTS,
    name,
    initialCluster: members,
    initialAdvertisePeerUrls:
      choices.find(urls => urls.length > 0) ?? CONFIG_DEFAULTS.initialAdvertisePeerUrls,
    initialClusterToken: flags.initialClusterToken ?? CONFIG_DEFAULTS.initialClusterToken,
  });
}
