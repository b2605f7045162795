// Starts the nodes of a small service in a released build or today's, over real links.

import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type * as present from '../../../src/library/entry/index.ts';
import { testDirectory } from '../../support/directories.ts';
import { freePorts } from '../../support/process-ports.ts';
import { buildReleased, type Released } from '../../support/released.ts';

export type Release = typeof present;
export type Node = present.KontikiNode<Counter>;
export type Extra = { readonly finishUpgrade?: boolean };
export type Start = (release: Release, i: number, extra: Extra) => Promise<Node>;

export class Counter {
  value = 0;
  apply = (step: number) => (this.value += step);
  snapshot = () => this.value;
  restore = (value: number) => void (this.value = value);
}

export const TIMING = { heartbeatMs: 50, electionMs: 500, snapshotCount: 200 };

export async function load(commit: Released): Promise<Release> {
  return import(/* @vite-ignore */ pathToFileURL(await buildReleased(commit, 'node/index')).href);
}

export async function nodeStarter(): Promise<Start> {
  const directory = testDirectory();
  const ports = await freePorts(3);
  const peers = Object.fromEntries(ports.map((port, i) => [i + 1, `127.0.0.1:${port}`]));
  return (release, i, extra) =>
    release.createNode({
      ...TIMING,
      ...extra,
      id: i + 1,
      peers,
      machine: new Counter(),
      storage: release.fileStorage(join(directory, `node-${i}`)),
      transport: release.tcpTransport(),
    });
}

/** `isolated`: each replica lists only itself, so all but the holder of the lease are standbys. */
export async function instanceStarter(
  size: number,
  store: 'none' | 'shared' | 'isolated' = 'none',
): Promise<Start> {
  const directory = testDirectory();
  const addresses = (await freePorts(size)).map(port => `127.0.0.1:${port}`);
  return (release, i, extra) =>
    release.createNode({
      ...TIMING,
      ...extra,
      instances: store === 'isolated' ? [addresses[i]!] : addresses,
      address: addresses[i]!,
      ...(store !== 'none' && {
        anyReplicaCount: true,
        // Before 0.13, a cluster wrote no journal without this option.
        checkpoint: { store: release.backupDirectory(directory), requireLease: true },
      }),
      machine: new Counter(),
      transport: release.tcpTransport(),
    });
}
