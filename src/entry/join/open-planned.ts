// Opens the node that a plan of joinCluster() describes.

import { type Logger, logTo } from '../../base/log.ts';
import { optionsWithStore } from '../../instances/with-store.ts';
import type { AnyStateMachine } from '../../node/machine/state-machine.ts';
import type { KontikiNode } from '../../node/node.ts';
import { memoryTransport, tcpTransport } from '../../replica/system-transport.ts';
import { MemoryNetwork } from '../../transport/memory.ts';
import { createNode, type InstanceNodeOptions } from '../create-node.ts';
import { DRAIN_MS } from './hosting.ts';
import { nodeOptionsOf } from './options.ts';
import { directoryPeers, type Peers } from './peers.ts';
import type { Plan } from './plan.ts';
import { peerDirectory, projectRoot } from './platform.ts';
import { type OpenedStore, openStore } from './store.ts';

/** @param announce Logs the line that states the set-up. */
export async function openPlanned(
  plan: Plan,
  logger: Logger,
  announce: (text: string) => void,
): Promise<KontikiNode<AnyStateMachine>> {
  const { options } = plan;
  const { name, secret, tls, zone, role, runJobs = true, drainMs = DRAIN_MS } = options;
  const warn = (text: string): void => logTo(logger)('warn', text);
  for (const text of plan.warnings ?? []) warn(text);
  const opened = storeOf(plan, warn);
  const peers = peersOf(plan, opened);
  const node = await createNode({
    ...nodeOptionsOf(options),
    ...{ cluster: name, instances: peers.instances, zone, logger, runJobs, drainMs },
    ...(role === 'client' && { role }),
    stateOnEveryInstance: true,
    waitForAddress: false,
    transport:
      plan.peers === 'isolated'
        ? memoryTransport(new MemoryNetwork({ schedule: setImmediate }))
        : tcpTransport({
            ...(secret !== undefined && { secret }),
            ...(tls !== undefined && { tls }),
          }),
    ...(opened !== null && optionsWithStore({ ...options.checkpoint, store: opened.store })),
  } as InstanceNodeOptions<AnyStateMachine>);
  node.closed.finally(() => opened?.close?.()).catch(() => {});
  allowReloads(node, logger);
  announce(summaryOf(plan, peers, opened));
  return node;
}

function storeOf({ options, peers }: Plan, warn: (text: string) => void): OpenedStore | null {
  const { store, name, role, finishUpgrade } = options;
  if (store === undefined) return null;
  const open = () => openStore(store, name, { warn, keepsRollback: finishUpgrade === false });
  if (role !== 'client' || peers === 'store') return open();
  if (typeof peers === 'object' && peers.kind !== 'directory') return null;
  try {
    return open();
  } catch {
    // A client with peers may have neither the volume nor the package pg.
    return null;
  }
}

function allowReloads(node: KontikiNode<AnyStateMachine>, logger: Logger): void {
  const reported = new Set<string>();
  node.allowReloads(what => {
    if (reported.has(what)) return;
    reported.add(what);
    logTo(logger)(
      'warn',
      `${what} is registered again, and its new function replaces the old one. That is expected when a module is loaded twice; different jobs need different names.`,
    );
  });
}

function peersOf({ peers, options: { name } }: Plan, store: OpenedStore | null): Peers {
  if (typeof peers !== 'string') return peers;
  if (peers === 'isolated') return isolatedPeers();
  const scope = peers === 'machine' ? '' : (store?.identity ?? projectRoot());
  return directoryPeers(peerDirectory(name, scope));
}

/** A source with self-registration bootstraps at once, and with one instance. */
function isolatedPeers(): Peers {
  const places = (): string[] => ['127.0.0.1:1'];
  const register = { places, enter: async () => {}, leave: async () => {} };
  return {
    instances: Object.assign(() => places(), { register }),
    kind: 'directory',
    description: 'isolated from all other processes',
  };
}

function summaryOf(
  { options, stop, caution }: Plan,
  peers: Peers,
  store: OpenedStore | null,
): string {
  const { name, role, secret, tls, runJobs } = options;
  const parts = [peers.description];
  if (tls !== undefined || secret !== undefined) parts.push(tls ? 'mutual TLS' : 'with a secret');
  if (role === 'client' && store !== null) parts.push('or else through the store');
  if (role === 'client') return `joining ${JSON.stringify(name)} as a client: ${parts.join('; ')}`;
  if (store !== null) {
    parts.push(`state and lease in ${store.location ?? "the application's store"}`);
    if (peers.kind === 'directory') parts.push('other machines send their calls through the store');
  } else {
    if (peers.kind !== 'directory') parts.push('three replicas are needed to start');
    parts.push('no store, so the state ends with the last process');
  }
  if (runJobs === false) parts.push('this process runs no jobs');
  else if (stop !== undefined)
    parts.push(
      `runs get ${stop.drainMs} ms to finish (drainMs), because ${stop.platform} kills a process ${stop.graceMs} ms after its signal`,
    );
  if (caution !== undefined) parts.push(caution);
  return `joining ${JSON.stringify(name)}: ${parts.join('; ')}`;
}
