// The connection between one client of part 3 and the servers, with the faults that a scenario can inject into it.

import type { Network } from './network.ts';

export class ClientLink {
  /** The client is on this server's side of a partition. With null it reaches all servers. */
  near: number | null;
  losesReplies = false;
  readonly #network: Network;
  #duplicates: (() => void)[] | null = null;

  constructor(network: Network, near: number | null) {
    this.#network = network;
    this.near = near;
  }

  reaches(server: number): boolean {
    return this.near === null || this.#network.reaches(this.near, server);
  }

  /** Returns the delay of a request in milliseconds, or null if it is lost. `duplicate` delivers it once more. */
  requestDelay(duplicate: () => void): number | null {
    this.#duplicates?.push(duplicate);
    return this.#network.drawDelay(true);
  }

  /** Returns the delay of a reply in milliseconds, or null if it is lost. */
  replyDelay(server: number): number | null {
    const delayMs = this.#network.drawDelay(false);
    return this.losesReplies || !this.reaches(server) ? null : delayMs;
  }

  /** Keeps a duplicate of each request until the returned function delivers it. */
  duplicate(): () => void {
    const duplicates: (() => void)[] = [];
    this.#duplicates = duplicates;
    return () => {
      this.#duplicates = null;
      for (const deliver of duplicates) deliver();
    };
  }
}
