// Simulated connections with production handshakes: a peer is dialled at an address, and the link comes up only if both
// ends accept each other's identity. The memory transport (transport/memory.ts) decides which links are up; the
// messages travel over the simulated network, with its faults.

import type { Message } from '../../../core/engine/raft/messages.ts';
import type { NodeId } from '../../../core/engine/raft/types.ts';
import type { PeerAddress } from '../../../core/engine/wire/introduction.ts';
import type {
  Answer,
  Doorkeeper,
  GuardedTransport,
  PeerLink,
  Transport,
  TransportEvents,
} from '../../../core/engine/wire/transport.ts';
import { MemoryNetwork, type MemoryTransportOptions } from '../../../core/transport/memory.ts';
import type { Process } from '../time/process.ts';
import type { World } from '../time/world.ts';
import type { SimNetwork } from './sim-network.ts';

/** The time until both ends notice that a link came up or went down. */
const HANDSHAKE_US = 1000;
/** The interval for redialling peers and detecting unreachable ones. */
const DIAL_US = 100_000;

export class AddressedNetwork extends MemoryNetwork {
  readonly #wires: SimNetwork;

  constructor(world: World, wires: SimNetwork, dialUs: number = DIAL_US) {
    super({
      schedule: run => void world.after(HANDSHAKE_US, 'notice', null, run),
      now: () => world.nowMs,
    });
    this.#wires = wires;
    const dial = () => {
      this.refresh();
      world.after(dialUs, 'check', null, dial);
    };
    world.after(dialUs, 'check', null, dial);
  }

  override isCut(from: NodeId, to: NodeId): boolean {
    return this.#wires.isCut(from, to);
  }

  /** Creates the transport for one incarnation of a node. */
  transportFor(process: Process, options: MemoryTransportOptions): GuardedTransport {
    return new AddressedTransport(this, this.#wires.transport(process), process, options);
  }
}

class AddressedTransport implements GuardedTransport {
  /** Resolves addresses and performs handshakes. */
  readonly #directory: GuardedTransport;
  /** Carries messages. */
  readonly #wires: Transport;
  readonly #process: Process;

  constructor(
    network: AddressedNetwork,
    wires: Transport,
    process: Process,
    options: MemoryTransportOptions,
  ) {
    this.#directory = network.transport(options);
    this.#wires = wires;
    this.#process = process;
  }

  guard(doorkeeper: Doorkeeper): void {
    this.#directory.guard({
      get introduction() {
        return doorkeeper.introduction;
      },
      addressesOf: peer => doorkeeper.addressesOf(peer),
      refusal: (peer, theirs) => doorkeeper.refusal(peer, theirs),
      met: (peer, theirs, refusal) =>
        this.#runInProcess(() => doorkeeper.met(peer, theirs, refusal)),
    });
  }

  ask(address: string, answered: (answer: Answer) => void): void {
    this.#directory.ask(address, answer => this.#runInProcess(() => answered(answer)));
  }

  async start(events: TransportEvents): Promise<void> {
    await this.#directory.start({
      receive() {},
      unreachable: peer => this.#runInProcess(() => events.unreachable(peer)),
      connected: peer => this.#runInProcess(() => events.connected?.(peer)),
    });
    await this.#wires.start(events);
  }

  setPeers(peers: readonly PeerAddress[]): void {
    this.#directory.setPeers(peers);
  }

  send(messages: readonly Message[]): void {
    const isUp = (message: Message) => this.isUp(message.to);
    if (messages.every(isUp)) return this.#wires.send(messages);
    this.#wires.send(messages.filter(isUp));
    // The directory drops these messages and reports their peers as unreachable.
    this.#directory.send(messages.filter(message => !isUp(message)));
  }

  isUp(peer: NodeId): boolean {
    return this.#directory.isUp(peer);
  }

  links(): PeerLink[] {
    return this.#directory.links();
  }

  async close(): Promise<void> {
    await this.#directory.close();
    await this.#wires.close();
  }

  /** Runs a callback in the process, or when it resumes if it is paused. */
  #runInProcess(run: () => void): void {
    this.#process.enter(run, 'notice');
  }
}
