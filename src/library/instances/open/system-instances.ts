// Opens an instance in this process, after finding its own address among those that service discovery lists.

import { invalid, wrongValue } from '../../../core/base/check-options.ts';
import { pause } from '../../../core/base/clock.ts';
import { logTo } from '../../../core/base/log.ts';
import type { TransportKind } from '../../../core/replica/kinds.ts';
import {
  memoryTransport,
  type TcpTransportOptions,
} from '../../../core/replica/system-transport.ts';
import { MemoryNetwork } from '../../../core/transport/memory.ts';
import type { AnyStateMachine } from '../../node/interfaces/state-machine.ts';
import { nodeSurroundings, systemSurroundings } from '../../node/open/system-surroundings.ts';
import type { KontikiNode } from '../../node/runtime/node.ts';
import { checkInstanceOptions, type InstanceOptions } from '../base/options.ts';
import { Discovery } from '../peers/discovery.ts';
import { openClient } from './open-client.ts';
import { openInstance } from './open-instance.ts';
import { checkLocalSource, checkStoreCanWork, setUpWarning } from './system-instance-checks.ts';
import { ownAmong, unlistedText, wildcardFor } from './system-own-address.ts';

/** How long to wait until this instance is listed: twice the time for which Kubernetes DNS caches an answer. */
const UNLISTED_MS_MAX = 60_000;
const POLL_MS = 250;
const REMIND_MS = 10_000;
const PLACEHOLDER = 'unlisted.invalid:0';

export async function openSystemInstance<M extends AnyStateMachine>({
  signal,
  waitForAddress = true,
  ...given
}: InstanceOptions<M> & {
  readonly signal?: AbortSignal;
  readonly waitForAddress?: boolean;
}): Promise<KontikiNode<M>> {
  checkInstanceOptions(given);
  if (typeof waitForAddress !== 'boolean')
    throw wrongValue('waitForAddress', waitForAddress, 'true or false');
  if (given.role === 'client') return openClient(given, nodeSurroundings());
  checkLocalSource(given);
  if (given.checkpoint !== undefined) await checkStoreCanWork(given.checkpoint.store, signal);
  warnOfRisk(given);
  const search = new AddressSearch(given);
  const options = { ...given, transport: search.transport };
  if (!waitForAddress && search.mayTakeLong) return openUnlisted(options, search);
  const places = await search.waitUntilListed(UNLISTED_MS_MAX, signal);
  return openInstance(options, places, nodeSurroundings());
}

function warnOfRisk<M extends AnyStateMachine>(options: InstanceOptions<M>): void {
  const warning = setUpWarning(options);
  if (warning === null) return;
  if (options.logger?.warn === undefined) systemSurroundings.warn?.(warning);
  else logTo(options.logger)('warn', warning);
}

/** Opens the instance at a placeholder address, which it leaves once discovery lists this machine. */
async function openUnlisted<M extends AnyStateMachine>(
  options: InstanceOptions<M>,
  search: AddressSearch,
): Promise<KontikiNode<M>> {
  const { promise: places, resolve } = Promise.withResolvers<readonly string[]>();
  const addressWait = {
    get problem() {
      return search.problem;
    },
    places,
  };
  const node = await openInstance({ ...options, addressWait }, [PLACEHOLDER], nodeSurroundings());
  const ended = new AbortController();
  const stop = () => {
    ended.abort();
    search.stop();
  };
  node.closed.then(stop, stop);
  resolve(search.waitUntilListed(Number.POSITIVE_INFINITY, ended.signal));
  return node;
}

type SearchOptions = Pick<
  InstanceOptions<AnyStateMachine>,
  'instances' | 'address' | 'transport' | 'logger'
>;

/** The search for the addresses that this instance may take. */
class AddressSearch {
  /**
   * The user's transport. It listens on all interfaces where an address would bind it to loopback by mistake, and
   * nowhere at the placeholder address.
   */
  readonly transport: TransportKind;
  /** Why the last attempt found no address. */
  problem = 'it is looking for its own address among the listed instances';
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
    const { clock } = systemSurroundings;
    this.transport = {
      create: request => {
        if (request.address === PLACEHOLDER)
          return memoryTransport(new MemoryNetwork({ schedule: clock.endOfTurn })).create({
            ...request,
            log: () => {},
          });
        const address = this.#wildcards.get(request.address) ?? request.address;
        return options.transport.create({ ...request, address });
      },
    };
  }

  /** Whether the address comes from a source that lists new instances with a delay. */
  get mayTakeLong(): boolean {
    const { isFixed, register } = this.#source;
    return this.#options.address === undefined && !isFixed && register === undefined;
  }

  async waitUntilListed(timeoutMs: number, signal?: AbortSignal): Promise<readonly string[]> {
    const { clock } = systemSurroundings;
    const until = clock.now() + timeoutMs;
    let remindAt: number | null = null;
    for (;;) {
      const places = await this.#attempt();
      signal?.throwIfAborted();
      if (places.length > 0) return places;
      if (!this.mayTakeLong || clock.now() >= until) throw invalid(`${this.problem}.`);
      if (remindAt === null || clock.now() >= remindAt) {
        logTo(this.#options.logger)(
          remindAt === null ? 'info' : 'warn',
          `${this.problem}. Waiting.`,
        );
        remindAt = clock.now() + REMIND_MS;
      }
      await pause(clock, POLL_MS);
      signal?.throwIfAborted();
    }
  }

  stop(): void {
    this.#source.stop();
  }

  /** Returns the candidate addresses; none if this machine is not listed. */
  async #attempt(): Promise<readonly string[]> {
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
      `${address} resolves to the loopback address ${wildcard.loopback} on this machine, where other machines cannot connect. Listening on ${wildcard.listen} instead. To use one interface only, correct /etc/hosts or list IP addresses in place of names.`,
    );
  }
}
