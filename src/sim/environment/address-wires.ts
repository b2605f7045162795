// Links as a user's node has them: a peer is reached at an address that somebody told, and only if the
// two agree on their identities. Which nodes may talk is decided by the transport that clusters within one
// process use (transport/memory.ts); the messages then take the simulated wires, with all their faults.

import type { Message } from '../../raft/messages.ts';
import type { NodeId } from '../../raft/types.ts';
import { MemoryNetwork, type MemoryTransportOptions } from '../../transport/memory.ts';
import type {
  Answer,
  Doorkeeper,
  GuardedTransport,
  PeerLink,
  Transport,
  TransportEvents,
} from '../../transport/transport.ts';
import type { PeerAddress } from '../../wire/introduction.ts';
import type { Process } from '../time/process.ts';
import type { World } from '../time/world.ts';
import type { SimNetwork } from './sim-network.ts';

/** How long it takes until both ends know of a change. */
const HANDSHAKE_US = 1000;
/** How often it is tried again to reach a peer, and noticed that one is out of reach. */
const DIAL_US = 100_000;

export class AddressWires extends MemoryNetwork {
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

  /** The end of the wires that one incarnation of a node holds. */
  endOf(process: Process, options: MemoryTransportOptions): GuardedTransport {
    return new AddressedTransport(this, this.#wires.transport(process), process, options);
  }
}

class AddressedTransport implements GuardedTransport {
  /** Knows who is where. */
  readonly #directory: GuardedTransport;
  /** Carries messages. */
  readonly #wires: Transport;
  readonly #process: Process;

  constructor(
    network: AddressWires,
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
      met: (peer, theirs, refusal) => this.#tell(() => doorkeeper.met(peer, theirs, refusal)),
    });
  }

  ask(address: string, answered: (answer: Answer) => void): void {
    this.#directory.ask(address, answer => this.#tell(() => answered(answer)));
  }

  async start(events: TransportEvents): Promise<void> {
    await this.#directory.start({
      receive() {},
      unreachable: peer => this.#tell(() => events.unreachable(peer)),
      connected: peer => this.#tell(() => events.connected?.(peer)),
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
    // The directory drops them, and says so where that is due.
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

  /** A paused process hears of it when it goes on. */
  #tell(run: () => void): void {
    this.#process.enter(run, 'notice');
  }
}
