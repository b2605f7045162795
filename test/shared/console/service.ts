// A service for the console's tests: instances in this process, linked over TCP, each with the console on a port.

import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { createNode, type KontikiNode, tcpTransport } from '../../../src/library/entry/index.ts';
import { type ConsoleOptions, createConsole } from '../../../src/library/frameworks/console.ts';
import { freePorts } from '../../support/process-ports.ts';
import { Relay } from '../../support/process-relay.ts';

export interface Pod {
  readonly node: KontikiNode;
  /** Of its console. */
  readonly url: string;
  readonly log: string[];
  /** The other instances dial the pod through this relay. */
  readonly name: Relay;
}

const VOTERS = 3;

export async function listen(server: Server): Promise<string> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

export class Service implements AsyncDisposable {
  readonly pods: Pod[] = [];
  readonly #servers: Server[] = [];

  /** Three of the instances vote. */
  static async start(
    names: readonly string[],
    options: ConsoleOptions = { authorize: () => true, actions: true },
    electionMs = 1000,
  ): Promise<Service> {
    const service = new Service();
    const listeners = (await freePorts(names.length)).map(port => `127.0.0.1:${port}`);
    const relays = await Promise.all(listeners.map(listener => Relay.to(listener)));
    const addresses = relays.map(({ endpoint }) => endpoint);
    let started = 0;
    for (const [i, name] of names.entries()) {
      started = i + 1;
      const log: string[] = [];
      const write = (text: string) => void log.push(text);
      const node = await createNode({
        name,
        instances: async () => addresses.slice(0, Math.max(VOTERS, started)),
        address: addresses[i]!,
        voters: VOTERS,
        electionMs,
        transport: tcpTransport({ listen: listeners[i]!, secret: 'the secret of this service' }),
        logger: { info: write, warn: write, error: write },
      });
      const server = createServer(createConsole(node, options));
      service.#servers.push(server);
      service.pods.push({
        node,
        log,
        name: relays[i]!,
        url: `${await listen(server)}/admin/kontiki`,
      });
      if (i + 1 >= VOTERS) await Promise.all(service.pods.map(pod => pod.node.ready));
    }
    return service;
  }

  /** Ends the node and its HTTP server, as the death of its process would. */
  async kill(pod: Pod): Promise<void> {
    this.#servers[this.pods.indexOf(pod)]!.close().closeAllConnections();
    pod.name.close();
    await pod.node.kill();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.pods.map(pod => this.kill(pod)));
  }
}
