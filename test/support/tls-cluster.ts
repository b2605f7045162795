// Three members that serve others only over TLS. Each has a plain port as well, for monitoring.

import { readFileSync } from 'node:fs';
import { Authority } from './certificates.ts';
import { freePorts } from './process-ports.ts';
import { ProcessCluster } from './processes.ts';

/** How a client reaches the members. */
export interface TlsAccess {
  /** host:port */
  readonly endpoints: readonly string[];
  readonly caFile: string;
  readonly certFile: string;
  readonly keyFile: string;
}

export function clientOptions({ endpoints, caFile, certFile, keyFile }: TlsAccess) {
  return {
    endpoints,
    tls: { ca: readFileSync(caFile), cert: readFileSync(certFile), key: readFileSync(keyFile) },
  };
}

/** More flags for the member with this data directory. */
type MoreFlags = (dataDir: string) => readonly string[];

export class TlsCluster implements AsyncDisposable {
  readonly access: TlsAccess;
  readonly processes: ProcessCluster;
  readonly #authority: Authority;
  readonly #flagsOf: MoreFlags;

  private constructor(processes: ProcessCluster, endpoints: readonly string[], more: MoreFlags) {
    this.processes = processes;
    this.#authority = new Authority(processes.directory);
    const caFile = this.#authority.certFile;
    this.access = { endpoints, caFile, ...this.#authority.issue('client') };
    const { certFile, keyFile } = this.#authority.issue('server', ['127.0.0.1', 'localhost']);
    const files = ['--cert-file', certFile, '--key-file', keyFile, '--trusted-ca-file', caFile];
    this.#flagsOf = dataDir => [...files, '--client-cert-auth', ...more(dataDir)];
  }

  static async start(more: MoreFlags = () => []): Promise<TlsCluster> {
    const processes = await ProcessCluster.create();
    const endpoints = (await freePorts(3)).map(port => `127.0.0.1:${port}`);
    const started = new TlsCluster(processes, endpoints, more);
    for (const number of endpoints.keys()) started.#spawn(number);
    await processes.ready();
    return started;
  }

  /** With a certificate of this common name. */
  accessOf(name: string): TlsAccess {
    return { ...this.access, ...this.#authority.issue(name) };
  }

  /** Resolves when another member leads. */
  async killLeader(): Promise<number> {
    const leader = await this.processes.leader();
    await this.processes.kill(leader);
    await this.processes.leader();
    return leader;
  }

  async restart(number: number): Promise<void> {
    this.#spawn(number);
    await this.processes.serving(number);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.processes.stop();
  }

  #spawn(number: number): void {
    const member = this.processes.member(number);
    const urls = `${member.clientUrl},https://${this.access.endpoints[number]}`;
    member.spawn(['--listen-client-urls', urls, ...this.#flagsOf(member.dataDir)]);
  }
}
