// The nodes of a demo: real servers with real files and sockets, all in this process, each of which
// can be killed, started again, frozen and cut off.

import { rmSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { NO_NODE } from '../../core/engine/raft/types.ts';
import type { NodeDriver } from '../../core/replica/replica.ts';
import { CONFIG_DEFAULTS, type ServerConfig } from '../../etcd/server/config/config.ts';
import type { Logger } from '../../etcd/server/config/logger.ts';
import { EtcdServer } from '../../etcd/server/server.ts';
import type { ServerHost } from '../../etcd/server/startup/host.ts';
import { Freezer } from './demo-freezer.ts';
import type { ServerLog } from './demo-logs.ts';
import { DemoNetwork } from './demo-network.ts';
import type { NodePorts } from './demo-ports.ts';

/**
 * The timing of the demo's nodes. Short election timeouts are safe here: all nodes share one event loop and there is no
 * network latency.
 */
export const TIMING = { heartbeatIntervalMs: 50, electionTimeoutMs: 300 };
const HOST = '127.0.0.1';

export class DemoNode {
  readonly name: string;
  readonly clientUrl: string;
  readonly peerAddress: string;
  readonly freezer = new Freezer();
  readonly #config: ServerConfig;
  readonly #logger: Logger;
  readonly #host: ServerHost;
  #server: EtcdServer | null = null;

  constructor(name: string, config: ServerConfig, logger: Logger, host: ServerHost) {
    this.name = name;
    this.#config = config;
    this.#logger = logger;
    this.#host = this.freezer.wrap(host);
    this.clientUrl = config.listenClientUrls[0]!;
    this.peerAddress = config.listenPeerUrls[0]!.replace('http://', '');
  }

  get server(): EtcdServer | null {
    return this.#server;
  }

  get driver(): NodeDriver | null {
    return this.#server?.member.driver ?? null;
  }

  get role(): 'leader' | 'follower' | 'killed' {
    if (this.#server === null) return 'killed';
    return this.#server.member.driver.isLeader ? 'leader' : 'follower';
  }

  get term(): number {
    return this.driver?.report().raft.currentTerm ?? 0;
  }

  /** Null while the server is down. */
  get log(): ServerLog | null {
    const { name, driver } = this;
    if (driver === null) return null;
    const { commitIndex, last } = driver.report().raft;
    const entryAt = (index: number) => driver.entryAt(index);
    return { name, isLeader: driver.isLeader, commitIndex, lastIndex: last.index, entryAt };
  }

  /** Starts the server. `failed` is called if it later stops with an error. */
  async start(failed: (why: string) => void): Promise<void> {
    if (this.#server !== null) return;
    const server = await EtcdServer.start(this.#config, this.#logger, {}, this.#host);
    this.#server = server;
    void server.closed.then(error => {
      if (error === null) return;
      this.#server = null;
      failed(error.message);
    });
  }

  /** Stops the server abruptly, like a crash. */
  async kill(): Promise<void> {
    const server = this.#server;
    this.#server = null;
    await server?.kill();
  }

  async stop(): Promise<void> {
    await this.#server?.stop();
    this.#server = null;
  }
}

export class DemoCluster {
  readonly dir: string;
  readonly nodes: readonly DemoNode[];
  readonly network: DemoNetwork;
  readonly #removeAtExit: () => void;

  private constructor(dir: string, nodes: readonly DemoNode[], network: DemoNetwork) {
    this.dir = dir;
    this.nodes = nodes;
    this.network = network;
    // Remove the files even if the process exits without calling stop().
    this.#removeAtExit = () => rmSync(dir, { recursive: true, force: true });
    process.once('exit', this.#removeAtExit);
  }

  /** Rejects if a server can't start; the others are stopped then and the files removed. */
  static async start(
    ports: readonly NodePorts[],
    logger: Logger,
    failed: (node: DemoNode, why: string) => void,
  ): Promise<DemoCluster> {
    const dir = await mkdtemp(join(tmpdir(), 'kontiki-demo-'));
    const configs = demoConfigs(ports, dir);
    const network = new DemoNetwork();
    const nodes = configs.map(config => new DemoNode(config.name, config, logger, network.host));
    const cluster = new DemoCluster(dir, nodes, network);
    const starts = await Promise.allSettled(
      nodes.map(node => node.start(why => failed(node, why))),
    );
    const rejected = starts.find(start => start.status === 'rejected');
    if (rejected === undefined) return cluster;
    await cluster.stop();
    throw rejected.reason;
  }

  /** The leader with the highest term that is not frozen. A partitioned leader may not have stepped down yet. */
  get leader(): DemoNode | null {
    const leaders = this.nodes.filter(
      ({ role, freezer }) => role === 'leader' && !freezer.isFrozen,
    );
    return leaders.sort((a, b) => b.term - a.term)[0] ?? null;
  }

  get running(): readonly DemoNode[] {
    return this.nodes.filter(({ server }) => server !== null);
  }

  /** The number of further node failures the cluster can tolerate. Negative if the quorum is lost. */
  get canLose(): number {
    return this.running.length - (Math.floor(this.nodes.length / 2) + 1);
  }

  /** Whether the running nodes that are not cut off could elect a leader without this node. */
  hasMajorityWithout(node: DemoNode): boolean {
    const { running, network, nodes } = this;
    const others = running.filter(one => one !== node && !network.cutOff.has(one.driver!.id));
    return others.length > nodes.length / 2;
  }

  /** Stops the node's timers and messages until thaw(). */
  freeze(node: DemoNode): void {
    this.network.silent = node.driver!.id;
    node.freezer.freeze();
  }

  thaw(): void {
    this.network.silent = NO_NODE;
    for (const { freezer } of this.nodes) freezer.thaw();
  }

  async stop(): Promise<void> {
    this.thaw();
    this.network.cutOff.clear();
    // Stop the nodes one at a time, so that a leader can transfer leadership to a running node.
    for (const node of this.nodes) await node.stop();
    await rm(this.dir, { recursive: true, force: true });
    process.off('exit', this.#removeAtExit);
  }
}

function demoConfigs(ports: readonly NodePorts[], dir: string): ServerConfig[] {
  const names = ports.map((_, i) => String.fromCharCode(97 + i));
  const peerUrls = ports.map(({ peer }) => `http://${HOST}:${peer}`);
  const initialCluster = names.map((name, i) => `${name}=${peerUrls[i]}`).join(',');
  return ports.map(({ client }, i) => {
    const clientUrls = [`http://${HOST}:${client}`];
    return {
      ...CONFIG_DEFAULTS,
      ...TIMING,
      name: names[i]!,
      dataDir: join(dir, names[i]!),
      listenClientUrls: clientUrls,
      advertiseClientUrls: clientUrls,
      listenPeerUrls: [peerUrls[i]!],
      initialAdvertisePeerUrls: [peerUrls[i]!],
      ui: 'actions',
      initialCluster,
      initialClusterToken: `demo-${dir}`,
    };
  });
}
