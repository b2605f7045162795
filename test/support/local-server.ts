// A server inside the test's own process, which can be stopped and started again at the same address.

import { join } from 'node:path';
import { serveSettings } from '../../src/cli/serve/serve-config.ts';
import { EtcdServer } from '../../src/etcd/server/server.ts';
import { freePorts, removeDirectory, temporaryDirectory } from './process-ports.ts';

const QUIET = { debug() {}, info() {}, warn() {}, error() {} };

export class LocalServer implements AsyncDisposable {
  readonly url: string;
  readonly peerUrl: string;
  readonly #directory = temporaryDirectory();
  readonly dataDir = join(this.#directory, 'data');
  #flags: readonly string[] = [];
  #running: EtcdServer | null = null;

  private constructor([port, peerPort]: readonly number[]) {
    this.url = `http://127.0.0.1:${port}`;
    this.peerUrl = `http://127.0.0.1:${peerPort}`;
  }

  /** With its ports, and not yet started. */
  static async create(): Promise<LocalServer> {
    return new LocalServer(await freePorts(2));
  }

  /** A cluster of one. */
  static async start(flags: readonly string[] = []): Promise<LocalServer> {
    const server = await LocalServer.create();
    await server.start(flags);
    return server;
  }

  /** Resolves when the server knows a leader. By default it gets the flags of its last start. */
  async start(flags = this.#flags): Promise<void> {
    this.#flags = flags;
    const { config } = serveSettings(
      [
        ...[`--data-dir=${this.dataDir}`, '--bcrypt-cost=4'],
        ...[`--listen-client-urls=${this.url}`, `--listen-peer-urls=${this.peerUrl}`],
        ...flags,
      ],
      {},
    );
    this.#running = await EtcdServer.start(config, QUIET);
    await this.#running.ready;
  }

  async kill(): Promise<void> {
    await this.#running?.kill();
  }

  async loseDisk(): Promise<void> {
    await this.kill();
    removeDirectory(this.dataDir);
  }

  /** Calls the JSON gateway. Rejects with the server's message if the call fails. */
  async post<T>(route: string, body: object = {}, token = ''): Promise<T> {
    const headers = { authorization: token, connection: 'close' };
    const request = { method: 'POST', headers, body: JSON.stringify(body) };
    const response = await fetch(`${this.url}/v3/${route}`, request);
    const answer = (await response.json()) as T & { message?: string };
    if (!response.ok) throw new Error(answer.message);
    return answer;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.kill();
    removeDirectory(this.#directory);
  }
}
