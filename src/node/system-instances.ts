// Opens an instance in this process, after finding its own address among those that service discovery lists.

import { invalid } from '../base/check-options.ts';
import { pause } from '../base/clock.ts';
import { logTo } from '../base/log.ts';
import type { TransportKind } from '../replica/kinds.ts';
import type { TcpTransportOptions } from '../replica/system-transport.ts';
import { Discovery } from './instances/discovery.ts';
import { openInstance } from './instances/open-instance.ts';
import { checkInstanceOptions, type InstanceOptions } from './instances/options.ts';
import type { AnyStateMachine } from './machine/state-machine.ts';
import type { KontikiNode } from './node.ts';
import { ownAmong, unlistedText, wildcardFor } from './system-own-address.ts';
import { systemSurroundings } from './system-surroundings.ts';

/** How long to wait until this instance is listed: twice the time for which Kubernetes DNS caches an answer. */
const UNLISTED_MS_MAX = 60_000;
const POLL_MS = 250;

export async function openSystemInstance<M extends AnyStateMachine>({
  signal,
  ...options
}: InstanceOptions<M> & { readonly signal?: AbortSignal }): Promise<KontikiNode<M>> {
  checkInstanceOptions(options);
  const search = new AddressSearch(options);
  const places = await search.waitUntilListed(signal);
  return openInstance({ ...options, transport: search.transport }, places, systemSurroundings);
}

type SearchOptions = Pick<
  InstanceOptions<AnyStateMachine>,
  'instances' | 'address' | 'transport' | 'logger'
>;

/** The search for the addresses that this instance may take. */
class AddressSearch {
  /** The user's transport, which listens on all interfaces where an address would bind it to loopback by mistake. */
  readonly transport: TransportKind;
  /** Why the last attempt found no address. */
  problem = 'it is looking for its own address among `instances`';
  readonly #options: SearchOptions;
  readonly #source: Discovery;
  readonly #wildcards = new Map<string, string>();

  constructor(options: SearchOptions) {
    this.#options = options;
    this.#source = new Discovery(
      options.instances,
      systemSurroundings.clock,
      logTo(options.logger),
    );
    this.transport = {
      create: request => {
        const address = this.#wildcards.get(request.address) ?? request.address;
        return options.transport.create({ ...request, address });
      },
    };
  }

  async waitUntilListed(signal: AbortSignal | undefined): Promise<readonly string[]> {
    const { clock } = systemSurroundings;
    const until = clock.now() + UNLISTED_MS_MAX;
    for (let isFirst = true; ; isFirst = false) {
      const places = await this.attempt();
      if (places.length > 0) return places;
      if (this.#source.isFixed || clock.now() >= until) throw invalid(`${this.problem}.`);
      if (isFirst) logTo(this.#options.logger)('info', `${this.problem}. Waiting.`);
      await pause(clock, POLL_MS);
      signal?.throwIfAborted();
    }
  }

  /** Returns the candidate addresses; none if this machine is not listed. */
  async attempt(): Promise<readonly string[]> {
    const { address } = this.#options;
    const given = address === undefined ? this.#source.register?.places() : [address];
    const places = given ?? (await this.#listedPlaces());
    for (const place of places) await this.#avoidLoopback(place);
    return places;
  }

  async #listedPlaces(): Promise<string[]> {
    const listed = await this.#source.list();
    const own = await ownAmong(listed);
    if (own.length === 0)
      this.problem = this.#source.problem ?? unlistedText(listed, this.#source.isFixed);
    return own;
  }

  /** Applies only to a tcpTransport() without `listen`, which uses the address for nothing but listening. */
  async #avoidLoopback(address: string): Promise<void> {
    const tcp = this.#options.transport.recipe as TcpTransportOptions | undefined;
    if (tcp === undefined || tcp.listen !== undefined) return;
    const wildcard = await wildcardFor(address, this.#source);
    if (wildcard === null) return;
    this.#wildcards.set(address, wildcard.listen);
    logTo(this.#options.logger)(
      'warn',
      `${address} resolves to the loopback address ${wildcard.loopback} on this machine, where other machines cannot connect. Listening on ${wildcard.listen} instead. To use one interface only, correct /etc/hosts or set \`listen\` in tcpTransport().`,
    );
  }
}
