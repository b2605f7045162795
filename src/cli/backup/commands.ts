// `kontiki backup`: the flags. They have the names of the settings that affect an automatic restore.

import { buildCommand, buildRouteMap } from '@stricli/core';
import { backupNowCommand } from '../console/admin.ts';
import type { CliContext } from '../terminal/context.ts';
import { argument, flag, option } from '../terminal/flags.ts';
import { clientAliases, clientFlags } from '../terminal/session.ts';
import { parseCount } from '../terminal/values.ts';
import type { ListFlags } from './list.ts';
import type { LogFlags } from './stored-log.ts';

const location = argument(String, 'LOCATION', 'A backup directory, or s3://BUCKET/PREFIX');
const BUCKETS =
  'A bucket needs the package @aws-sdk/client-s3, and its variables, such as AWS_REGION and AWS_ENDPOINT_URL.';

const list = buildCommand<ListFlags, [string], CliContext>({
  loader: async () => (await import('./list.ts')).list,
  parameters: {
    positional: {
      kind: 'tuple',
      parameters: [argument(String, 'DIR', 'A backup directory, or s3://BUCKET/PREFIX')],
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
    brief:
      'List and verify the backups in a directory or bucket, and show which one would be restored',
    fullDescription: `Lists the backups of servers and of the library with their lineage, and reads each to its end. Shows the\npresent cluster, and what members with the given settings restore if all of them start empty.\nChanges nothing, and needs no server. Exits with 1 if a file is damaged or unreadable, or if the members would wait.\n${BUCKETS}`,
  },
});

const log = buildCommand<LogFlags, [string], CliContext>({
  loader: async () => (await import('./stored-log.ts')).showLog,
  parameters: {
    positional: { kind: 'tuple', parameters: [location] },
    flags: {
      output: clientFlags.output,
      find: option(
        String,
        'TEXT',
        'List the committed statements that contain this text, in any case',
      ),
      since: option(String, 'TIME', 'Begin at this time, such as 2027-01-31T14:00Z'),
    },
    aliases: clientAliases,
  },
  docs: {
    brief: 'Show the times to which a SQLite database can be restored, or find a statement',
    fullDescription: `Shows the ranges that a continuous backup covers. With --find, shows each matching statement with the\ntarget directly before it. Changes nothing. Exits with 1 if segments are missing.\n${BUCKETS}`,
  },
});

const exportCommand = buildCommand<Record<never, never>, [string, string, string], CliContext>({
  loader: async () => (await import('./stored-log.ts')).exportPoint,
  parameters: {
    positional: {
      kind: 'tuple',
      parameters: [
        location,
        argument(
          String,
          'TARGET',
          'CLUSTER@INDEX or CLUSTER@TIME. An only cluster can be left out',
        ),
        argument(String, 'FILE', 'The SQLite file to create, or the folder for kontiki run --dir'),
      ],
    },
  },
  docs: {
    brief: 'Write a SQLite database as it was at a time or index to a plain file',
    fullDescription: `Replays a continuous backup up to the target, beside the new file. The cluster can keep running.\n${BUCKETS}`,
  },
});

export const backupRoutes = buildRouteMap({
  routes: { list, log, export: exportCommand, now: backupNowCommand },
  docs: { brief: 'Inspect or export scheduled backups, or make a service save one' },
});
