// `kontiki snapshot`: the flags. Those of `restore` have the names that etcdutl gives them.

import { buildCommand, buildRouteMap } from '@stricli/core';
import type { CliContext } from '../terminal/context.ts';
import { flag, option } from '../terminal/flags.ts';
import { type ClientFlags, clientAliases, clientFlags } from '../terminal/session.ts';
import { parseCount } from '../terminal/values.ts';
import type { RestoreFlags } from './restore.ts';
import type { CheckFlags } from './status.ts';

const positional = {
  kind: 'tuple',
  parameters: [{ parse: String, placeholder: 'FILE', brief: 'The snapshot' }],
} as const;

const checkFlags = {
  output: clientFlags.output,
  skipHashCheck: flag(
    "Accept a file without a valid checksum, such as a stopped etcd's member/snap/db",
  ),
};

const save = buildCommand<ClientFlags, [string], CliContext>({
  loader: async () => (await import('./save.ts')).save,
  parameters: { positional, flags: clientFlags, aliases: clientAliases },
  docs: { brief: 'Save keys, history and leases of a running cluster to a file' },
});

const status = buildCommand<CheckFlags, [string], CliContext>({
  loader: async () => (await import('./status.ts')).status,
  parameters: { positional, flags: checkFlags, aliases: clientAliases },
  docs: { brief: 'Verify a snapshot, and summarize its contents' },
});

const restore = buildCommand<RestoreFlags, [string], CliContext>({
  loader: async () => (await import('./restore.ts')).restore,
  parameters: {
    positional,
    flags: {
      dataDir: option(String, 'DIR', 'The data directory to create [NAME.etcd]'),
      walDir: option(String, 'DIR', 'Write-ahead log directory [in --data-dir]'),
      name: option(String, 'NAME', 'Name of this member [default]'),
      initialCluster: option(String, 'N=URL,..', 'All members of the new cluster [this one alone]'),
      initialAdvertisePeerUrls: option(
        String,
        'URLS',
        'Peer URLs of this member [from --initial-cluster]',
      ),
      initialClusterToken: option(
        String,
        'TOKEN',
        'Cluster token; use a new one for each restore [etcd-cluster]',
      ),
      bumpRevision: option(
        parseCount,
        'N',
        'Move the revision ahead by this much; 0 keeps revision and history [by the clock]',
      ),
      markCompacted: flag(
        'With --bump-revision: compact all history, so that watchers resynchronize',
      ),
      dropPermissions: flag('Leave out users and roles, so that every client is served'),
      ...checkFlags,
    },
    aliases: clientAliases,
  },
  docs: {
    brief: 'Create a member of a new cluster from a Kontiki or etcd snapshot',
    fullDescription:
      'Creates the data directory of one member of a new cluster. Run it for each member, with the same file\nand the same flags except --name and --data-dir; then start the members.',
  },
});

export const snapshotRoutes = buildRouteMap({
  routes: { save, status, restore },
  docs: { brief: "Back up and restore, in the format of etcd's snapshots" },
});
