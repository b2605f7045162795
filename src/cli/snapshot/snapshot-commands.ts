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
    "Take a file without a valid checksum, such as a stopped etcd's member/snap/db",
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
  docs: { brief: 'Check all of a snapshot, and show what it holds' },
});

const restore = buildCommand<RestoreFlags, [string], CliContext>({
  loader: async () => (await import('./restore.ts')).restore,
  parameters: {
    positional,
    flags: {
      dataDir: option(String, 'DIR', 'The data directory to make [NAME.etcd]'),
      walDir: option(String, 'DIR', 'Where the member keeps its log [with the data]'),
      name: option(String, 'NAME', 'Name of this member [default]'),
      initialCluster: option(String, 'N=URL,..', 'All members of the new cluster [this one alone]'),
      initialAdvertisePeerUrls: option(
        String,
        'URLS',
        'Of this member [those of --initial-cluster]',
      ),
      initialClusterToken: option(
        String,
        'TOKEN',
        'Choose a new one for each restore [etcd-cluster]',
      ),
      bumpRevision: option(parseCount, 'N', 'Move the revision ahead by this much'),
      markCompacted: flag('With --bump-revision: compact all history, so that watchers read anew'),
      dropPermissions: flag('Leave out users and roles, so that every client is served'),
      ...checkFlags,
    },
    aliases: clientAliases,
  },
  docs: {
    brief: 'Make a member of a new cluster from a snapshot of Kontiki or etcd',
    fullDescription:
      'Makes the data directory of one member of a new cluster. Run it for each member, with the same file\nand the same flags but for --name and --data-dir; then start the members.',
  },
});

export const snapshotRoutes = buildRouteMap({
  routes: { save, status, restore },
  docs: { brief: "Back up and restore, in the format of etcd's snapshots" },
});
