// Opens an instance in this process, after finding its own address among those that service discovery lists.

import { lookup } from 'node:dns/promises';
import { networkInterfaces } from 'node:os';
import { invalid } from '../base/check-options.ts';
import { pause } from '../base/clock.ts';
import { logTo } from '../base/log.ts';
import { hostOf, isLoopback } from '../transport/address.ts';
import { Discovery } from './instances/discovery.ts';
import { openInstance } from './instances/open-instance.ts';
import { checkInstanceOptions, type InstanceOptions } from './instances/options.ts';
import type { AnyStateMachine } from './machine/state-machine.ts';
import type { KontikiNode } from './node.ts';
import { systemSurroundings } from './system-surroundings.ts';

/** How long to wait until this instance is listed: twice the time for which Kubernetes DNS caches an answer. */
const UNLISTED_MS_MAX = 60_000;
const POLL_MS = 250;

export async function openSystemInstance<M extends AnyStateMachine>({
  signal,
  ...options
}: InstanceOptions<M> & { readonly signal?: AbortSignal }): Promise<KontikiNode<M>> {
  checkInstanceOptions(options);
  const source = new Discovery(options.instances, systemSurroundings.clock, logTo(options.logger));
  if (options.address !== undefined)
    return openInstance(options, [options.address], systemSurroundings);
  const waits = (text: string) => logTo(options.logger)('info', `${text} Waiting.`);
  const places = source.register?.places() ?? (await ownAddresses(source, waits, signal));
  return openInstance(options, places, systemSurroundings);
}

async function ownAddresses(
  source: Discovery,
  waits: (text: string) => void,
  signal?: AbortSignal,
): Promise<string[]> {
  const { clock } = systemSurroundings;
  const until = clock.now() + UNLISTED_MS_MAX;
  for (let isFirst = true; ; isFirst = false) {
    const listed = await source.list();
    const areOwn = await Promise.all(listed.map(address => isOwn(hostOf(address))));
    if (areOwn.includes(true)) return listed.filter((_, i) => areOwn[i]);
    const text = `no address of this machine is among \`instances\` (${source.problem ?? (listed.join(', ') || 'none')}).`;
    if (source.isFixed || clock.now() >= until)
      throw invalid(
        `${text} Make service discovery list instances that are not ready yet, or set \`address\`.`,
      );
    if (isFirst) waits(text);
    await pause(clock, POLL_MS);
    signal?.throwIfAborted();
  }
}

async function isOwn(host: string): Promise<boolean> {
  const own = Object.values(networkInterfaces()).flatMap(list => list ?? []);
  const found = await lookup(host, { all: true }).catch(() => []);
  return found.some(
    ({ address }) => isLoopback(address) || own.some(one => one.address === address),
  );
}
