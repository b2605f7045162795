// A ProcessCluster of four servers with one kind of peer security and one kind of client authentication. The first three
// bootstrap the cluster; the fourth is there to be added.

import { ask, type Door, type Json, signedIn } from '../../support/json-calls.ts';
import type { MemberProcess } from '../../support/process-member.ts';
import { freePorts } from '../../support/process-ports.ts';
import { serverCommand } from '../../support/process-program.ts';
import { until } from '../../support/process-wait.ts';
import { ProcessCluster } from '../../support/processes.ts';
import {
  type ClientAuth,
  type ClientSetup,
  clientSetup,
  type PeerSecurity,
  type PeerSetup,
  peerSetup,
} from './security.ts';

export const WAIT_MS = 60_000;

export class SecuredCluster {
  readonly processes: ProcessCluster;
  readonly peer: PeerSetup;
  readonly client: ClientSetup;
  /** The servers that are members now. */
  members: MemberProcess[];
  token = 'first';
  /** Root calls a port with TLS where a certificate names the user. All other calls use the plain `endpoint`. */
  readonly #rootEndpoints = new Map<MemberProcess, string>();
  #rootToken: Door['metadata'];

  private constructor(
    processes: ProcessCluster,
    peer: PeerSecurity,
    auth: ClientAuth,
    ports: number[],
  ) {
    this.processes = processes;
    this.peer = peerSetup(peer, processes.directory);
    this.client = clientSetup(auth, processes.directory);
    this.members = processes.members.slice(0, 3);
    for (const [i, server] of processes.members.entries()) {
      const secure = `127.0.0.1:${ports[i]}`;
      const extraFlags = [...this.peer.flags, ...this.client.serverFlags];
      if (this.client.tls)
        extraFlags.push('--listen-client-urls', `${server.clientUrl},https://${secure}`);
      server.change({ peerUrl: server.peerUrl.replace('http', this.peer.scheme), extraFlags });
      this.#rootEndpoints.set(server, this.client.tls ? secure : server.endpoint);
    }
  }

  static async create(peer: PeerSecurity, auth: ClientAuth): Promise<SecuredCluster> {
    return new SecuredCluster(
      await ProcessCluster.create({ size: 4 }),
      peer,
      auth,
      await freePorts(4),
    );
  }

  server(number: number): MemberProcess {
    return this.processes.member(number);
  }

  get initialCluster(): string {
    return this.members.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join();
  }

  /** Resolves once the server has logged that it is ready. `program` defaults to today's build. */
  async start(
    server: MemberProcess,
    more: readonly string[] = [],
    program?: string,
  ): Promise<void> {
    const command = program ? [process.execPath, program, 'serve'] : await serverCommand();
    const { initialCluster, token } = this;
    server.change({ command, initialCluster, token }).spawn(more);
    await server.waitForOutput('ready to serve', WAIT_MS);
  }

  /** One call as root, who signs in when the server asks for that. Resolves to an error as well. */
  async askAsRoot(server: MemberProcess, route: string, request: object = {}): Promise<Json> {
    const door: Door = {
      way: 'gRPC',
      endpoint: this.#rootEndpoints.get(server)!,
      tls: this.client.tls,
    };
    const answer = await ask({ ...door, metadata: this.#rootToken ?? {} }, route, request);
    if (!/auth token|user name is empty|revision of auth store/.test(answer.message ?? ''))
      return answer;
    this.#rootToken = (await signedIn(door, 'root').catch(() => door)).metadata ?? this.#rootToken;
    return answer;
  }

  /** Repeats the call until it succeeds, or fails with `done`: an earlier attempt has taken effect. */
  call(server: MemberProcess, route: string, request: object = {}, done?: RegExp): Promise<Json> {
    const attempt = async () => {
      const answer = await this.askAsRoot(server, route, request);
      if ('code' in answer && !done?.test(answer.message)) throw new Error(answer.message);
      return answer;
    };
    return until(`${route} succeeds at ${server.name}`, attempt, WAIT_MS);
  }

  async idOf(server: MemberProcess): Promise<string> {
    return (await this.call(server, 'maintenance/status')).header.member_id;
  }

  /** The flags with which a command calls the members as root. */
  get commandFlags(): string[] {
    const endpoints = this.members.map(member => this.#rootEndpoints.get(member)).join();
    return ['--endpoints', endpoints, '--timeout', `${WAIT_MS}ms`, ...this.client.rootFlags];
  }
}
