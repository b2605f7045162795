// The servers that --peer can name, and their clusters.

import { execFileSync } from 'node:child_process';
import { basename, join } from 'node:path';
import { fetchNode } from '../../test/support/fetch-tools.mjs';
import { newestEtcd } from '../../test/support/newest-etcd.ts';
import { ProcessCluster } from '../../test/support/processes.ts';

export interface Peer {
  title: string;
  readonly command: readonly string[];
}

const ROOT = join(import.meta.dirname, '../..');
export const FLAGS = ['--log-level', 'error', '--quota-backend-bytes', String(8 * 1024 ** 3)];

export function peerOf(title: string): Peer {
  const release = /^node@(.+)/.exec(title)?.[1];
  if (release !== undefined) return onNode(fetchNode(release, join(ROOT, 'node_modules/.cache')));
  if (basename(title) === 'node') return onNode(title);
  if (title.endsWith('.js')) return { title, command: [process.execPath, title, 'serve'] };
  return { title, command: [title === 'etcd' ? newestEtcd() : title] };
}

function onNode(node: string): Peer {
  const version = execFileSync(node, ['--version'], { encoding: 'utf8' }).trim();
  return { title: `on Node ${version}`, command: [node, join(ROOT, 'dist/cli/main.js'), 'serve'] };
}

/** Without a peer, starts this build. */
export async function startCluster(size: number, peer?: Peer): Promise<ProcessCluster> {
  const cluster = await ProcessCluster.start({
    size,
    flags: FLAGS,
    ...(peer && { command: peer.command }),
  });
  if (peer?.command.length === 1) peer.title = `etcd ${(await cluster.status(0)).version}`;
  return cluster;
}
