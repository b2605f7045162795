// Four server processes with one kind of peer security and one kind of client authentication. The first three bootstrap
// the cluster; the fourth is there to be added.

import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { runHere } from '../../cli/program.ts';
import { ask, type Door, type Json, signedIn } from '../../support/json-calls.ts';
import { MemberProcess } from '../../support/process-member.ts';
import { freePorts, removeDirectory, temporaryDirectory } from '../../support/process-ports.ts';
import { serverCommand } from '../../support/process-program.ts';
import { until } from '../../support/process-wait.ts';
import {
  type ClientAuth,
  type ClientSetup,
  clientSetup,
  type PeerSecurity,
  type PeerSetup,
  peerSetup,
} from './security.ts';

export const WAIT_MS = 60_000;

export interface Server {
  readonly name: string;
  readonly dataDir: string;
  /** Plain HTTP; callers without credentials use it. */
  readonly endpoint: string;
  /** The endpoint for root: one with TLS where a certificate names the user. */
  readonly rootEndpoint: string;
  peerUrl: string;
  process: MemberProcess | null;
}

export class SecuredCluster implements AsyncDisposable {
  readonly directory = temporaryDirectory();
  readonly peer: PeerSetup;
  readonly client: ClientSetup;
  readonly servers: readonly [Server, Server, Server, Server];
  /** The servers that are members now. */
  members: Server[];
  token = 'first';
  #rootToken: Door['metadata'];

  private constructor(peer: PeerSecurity, auth: ClientAuth, ports: number[]) {
    this.peer = peerSetup(peer, this.directory);
    this.client = clientSetup(auth, this.directory);
    const server = (name: string): Server => {
      const [endpoint, secure, peers] = ports.splice(0, 3).map(port => `127.0.0.1:${port}`);
      return {
        name,
        dataDir: join(this.directory, name),
        endpoint: endpoint!,
        rootEndpoint: this.client.tls ? secure! : endpoint!,
        peerUrl: `${this.peer.scheme}://${peers}`,
        process: null,
      };
    };
    this.servers = [server('n1'), server('n2'), server('n3'), server('n4')];
    this.members = this.servers.slice(0, 3);
  }

  static async create(peer: PeerSecurity, auth: ClientAuth): Promise<SecuredCluster> {
    return new SecuredCluster(peer, auth, await freePorts(12));
  }

  get initialCluster(): string {
    return this.members.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join();
  }

  /** Resolves once the server has logged that it is ready. `program` defaults to today's build. */
  async start(server: Server, more: readonly string[] = [], program?: string): Promise<void> {
    const command = program ? [process.execPath, program, 'serve'] : await serverCommand();
    const { name, dataDir, peerUrl, endpoint, rootEndpoint } = server;
    const clientUrl = `http://${endpoint}`;
    const { initialCluster, token } = this;
    const flags = { name, dataDir, peerUrl, clientUrl, initialCluster, token };
    const extraFlags = [...this.peer.flags, ...this.client.serverFlags, ...more];
    if (this.client.tls)
      extraFlags.push('--listen-client-urls', `${clientUrl},https://${rootEndpoint}`);
    const launch = { command, flags, extraFlags, environment: {} };
    server.process = new MemberProcess(launch, this.directory);
    server.process.spawn();
    await server.process.waitForOutput('ready to serve', WAIT_MS);
  }

  async loseDisk(server: Server): Promise<void> {
    await server.process!.kill();
    rmSync(server.dataDir, { recursive: true });
  }

  /** One call as root, who signs in when the server asks for that. Resolves to an error as well. */
  async askAsRoot(server: Server, route: string, request: object = {}): Promise<Json> {
    const door: Door = { way: 'gRPC', endpoint: server.rootEndpoint, tls: this.client.tls };
    const answer = await ask({ ...door, metadata: this.#rootToken ?? {} }, route, request);
    if (!/auth token|user name is empty|revision of auth store/.test(answer.message ?? ''))
      return answer;
    this.#rootToken = (await signedIn(door, 'root').catch(() => door)).metadata ?? this.#rootToken;
    return answer;
  }

  /** Repeats the call until it succeeds, or fails with `done`: an earlier attempt has taken effect. */
  call(server: Server, route: string, request: object = {}, done?: RegExp): Promise<Json> {
    const attempt = async () => {
      const answer = await this.askAsRoot(server, route, request);
      if ('code' in answer && !done?.test(answer.message)) throw new Error(answer.message);
      return answer;
    };
    return until(`${route} succeeds at ${server.name}`, attempt, WAIT_MS);
  }

  async idOf(server: Server): Promise<string> {
    return (await this.call(server, 'maintenance/status')).header.member_id;
  }

  /** Runs a `kontiki` command; throws when it fails. */
  async run(...args: string[]): Promise<void> {
    const { code, stdout, stderr } = await runHere(args);
    if (code !== 0) throw new Error(`kontiki ${args.join(' ')}: ${stdout}${stderr}`);
  }

  /** The flags with which a command calls the members as root. */
  get commandFlags(): string[] {
    const endpoints = this.members.map(({ rootEndpoint }) => rootEndpoint).join();
    return ['--endpoints', endpoints, '--timeout', `${WAIT_MS}ms`, ...this.client.rootFlags];
  }

  logs(): string {
    return this.servers.map(server => server.process?.tail() ?? '').join('\n');
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.servers.map(server => server.process?.kill()));
    removeDirectory(this.directory);
  }
}
