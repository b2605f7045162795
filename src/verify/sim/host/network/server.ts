// A simulated listening socket.

import { formatAddress, type HostPort } from '../../../../core/transport/address.ts';
import type { AddressInfo, Server } from '../../../../core/transport/tcp/connections.ts';
import type { Process } from '../../time/process.ts';
import { Emitter, systemError } from './emitter.ts';
import type { SimSocket } from './socket.ts';

export interface Acceptor {
  readonly process: Process;
  readonly secret: string | null;
  accepted(socket: SimSocket): void;
}

export class SimServer extends Emitter implements Server {
  readonly acceptor: Acceptor;
  /** The last server at each address of the network. */
  readonly #servers: Map<string, SimServer>;
  #address: AddressInfo | null = null;

  constructor(servers: Map<string, SimServer>, acceptor: Acceptor) {
    super();
    this.#servers = servers;
    this.acceptor = acceptor;
  }

  get isListening(): boolean {
    return this.#address !== null && !this.acceptor.process.isDead;
  }

  listen(at: HostPort, listening: () => void): void {
    this.#soon(() => {
      const address = formatAddress(at);
      if (this.#servers.get(address)?.isListening)
        return this.emit('error', systemError('EADDRINUSE'));
      this.#servers.set(address, this);
      this.#address = { address: at.host, port: at.port };
      listening();
    });
  }

  address(): AddressInfo | null {
    return this.#address;
  }

  close(): void {
    this.#address = null;
    this.#soon(() => this.emit('close'));
  }

  #soon(run: () => void): void {
    const { process } = this.acceptor;
    process.world.after(0, 'notice', process, run);
  }
}
