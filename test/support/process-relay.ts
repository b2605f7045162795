// A way to a server that can be cut: every connection through it ends at once, and new ones go on.

import { connect, createServer, type Server, type Socket } from 'node:net';
import { freePorts } from './process-ports.ts';

export class Relay {
  /** host:port */
  readonly endpoint: string;
  /** While set, new connections get no answer and stay open, as dials to an address that has vanished do. */
  isSilent = false;
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();
  readonly #answers = new Set<Socket>();

  private constructor(server: Server, port: number) {
    this.#server = server;
    this.endpoint = `127.0.0.1:${port}`;
  }

  static async to(endpoint: string): Promise<Relay> {
    const [host, targetPort] = endpoint.split(':') as [string, string];
    const [port] = await freePorts(1);
    const server = createServer({ noDelay: true });
    const relay = new Relay(server, port!);
    server.on('connection', socket => {
      if (relay.isSilent) relay.#ignore(socket);
      else relay.#join(socket, connect({ port: Number(targetPort), host, noDelay: true }));
    });
    await new Promise<void>(resolve => server.listen(port, '127.0.0.1', resolve));
    return relay;
  }

  /** What is asked arrives from now on, and no answer comes back on the connections that there are. */
  mute(): void {
    for (const server of this.#answers) server.unpipe();
  }

  cut(): void {
    for (const socket of this.#sockets) socket.destroy();
  }

  close(): void {
    this.#server.close();
    this.cut();
  }

  #ignore(client: Socket): void {
    this.#sockets.add(client);
    client.on('error', () => {}).on('close', () => this.#sockets.delete(client));
    client.resume();
  }

  #join(client: Socket, server: Socket): void {
    this.#answers.add(server);
    for (const [socket, other] of [
      [client, server],
      [server, client],
    ] as const) {
      this.#sockets.add(socket);
      socket.on('error', () => {}); // a cut is what this is for
      socket.on('close', () => {
        this.#sockets.delete(socket);
        other.destroy();
      });
    }
    client.pipe(server).pipe(client);
  }
}
