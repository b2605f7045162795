// A service for the console's tests: instances in this process, linked over TCP, each with the console on a port.

import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { type ConsoleOptions, createConsole } from '../../src/frameworks/console.ts';
import { createNode, type KontikiNode, tcpTransport } from '../../src/node/index.ts';
import { freePorts } from '../support/process-ports.ts';

export interface Pod {
  readonly node: KontikiNode;
  /** Of its console. */
  readonly url: string;
  readonly log: string[];
}

export async function listen(server: Server): Promise<string> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

export class Service implements AsyncDisposable {
  readonly pods: Pod[] = [];
  readonly #servers: Server[] = [];

  /** Three of the instances vote, and any others are guests. */
  static async start(
    names: readonly string[],
    options: ConsoleOptions = { authorize: () => true, actions: true },
  ): Promise<Service> {
    const service = new Service();
    const addresses = (await freePorts(names.length)).map(port => `127.0.0.1:${port}`);
    for (const [i, name] of names.entries()) {
      const log: string[] = [];
      const write = (text: string) => void log.push(text);
      const node = await createNode({
        name,
        instances: addresses,
        address: addresses[i]!,
        voters: 3,
        transport: tcpTransport({ secret: 'the secret of this service' }),
        logger: { info: write, warn: write, error: write },
      });
      const server = createServer(createConsole(node, options));
      service.#servers.push(server);
      service.pods.push({ node, log, url: `${await listen(server)}/admin/kontiki` });
    }
    await Promise.all(service.pods.map(({ node }) => node.ready));
    return service;
  }

  /** Ends the node and its HTTP server, as the death of its process would. */
  async kill(pod: Pod): Promise<void> {
    this.#servers[this.pods.indexOf(pod)]!.close().closeAllConnections();
    await pod.node.kill();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.pods.map(pod => this.kill(pod)));
  }
}
