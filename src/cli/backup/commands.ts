// `kontiki backup`: the flags. They have the names of the settings that affect an automatic restore.

import { buildCommand, buildRouteMap } from '@stricli/core';
import { backupNowCommand } from '../console/admin.ts';
import type { CliContext } from '../terminal/context.ts';
import { argument, flag, option } from '../terminal/flags.ts';
import { clientAliases, clientFlags } from '../terminal/session.ts';
import { parseCount } from '../terminal/values.ts';
import type { ListFlags } from './list.ts';

const list = buildCommand<ListFlags, [string], CliContext>({
  loader: async () => (await import('./list.ts')).list,
  parameters: {
    positional: {
      kind: 'tuple',
      parameters: [argument(String, 'DIR', 'The directory of --backup-dir or backupDirectory()')],
    },
    flags: {
      output: clientFlags.output,
      quick: flag('Verify only the backup that would be restored'),
      initialCluster: option(
        String,
        'N=URL,..',
        'Server: the members [those of the newest backup]',
      ),
      initialClusterToken: option(
        String,
        'TOKEN',
        'Server: the token [etcd-cluster with --initial-cluster]',
      ),
      peers: option(String, 'ID=ADDRESS,..', 'Library: the nodes [those of the newest backup]'),
      clusterId: option(parseCount, 'N', 'Library: the option clusterId [1 with --peers]'),
      restoreFrom: option(String, 'FILE', 'The backup that the members are set to restore'),
      backupIgnoreClusters: option(String, 'ID,..', 'The clusters that the members ignore'),
      rehearsal: flag('The members are a rehearsal'),
    },
    aliases: clientAliases,
  },
  docs: {
    brief: 'List and verify the backups in a directory, and show which one would be restored',
    fullDescription:
      'Lists the backups of servers and of the library with their lineage, and reads each to its end. Shows what\nmembers with the given settings restore if all of them start empty. Changes nothing, and needs no server.\nExits with 1 if a file is damaged or unreadable, or if the members would wait.',
  },
});

export const backupRoutes = buildRouteMap({
  routes: { list, now: backupNowCommand },
  docs: { brief: 'Inspect a directory of scheduled backups, or make a service save one' },
});
