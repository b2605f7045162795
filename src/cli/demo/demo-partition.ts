// The demo's key `p`: cuts the leader off with a minority, writes on both sides, and reports what the nodes do.
// The demo makes these writes itself, because the old leader steps down faster than anybody can type.

import { call } from '../../core/base/call.ts';
import type { KontikiError } from '../../core/base/errors.ts';
import type { LogId } from '../../core/engine/raft/types.ts';
import type { DemoCluster, DemoNode } from './demo-cluster.ts';
import { putCommand } from './demo-writes.ts';

const KEY = 'demo/side';
const MINORITY_TIMEOUT_MS = 1000;

export class DemoPartition {
  readonly #cluster: DemoCluster;
  readonly #print: (text: string, key?: string) => void;
  /** Empty while the network is whole. */
  #minority: readonly DemoNode[] = [];
  #awaitsNewLeader = false;
  /** The old leader's entry, until that node learns what was committed at its index. */
  #uncommitted: { node: DemoNode; entry: LogId } | null = null;

  constructor(cluster: DemoCluster, print: (text: string, key?: string) => void) {
    this.#cluster = cluster;
    this.#print = print;
  }

  async toggle(): Promise<void> {
    if (this.#minority.length === 0) return this.#split();
    this.#minority = [];
    this.#awaitsNewLeader = false;
    this.#cluster.network.cutOff.clear();
    this.#print('healed the network', 'p');
  }

  get awaitsNewLeader(): boolean {
    return this.#awaitsNewLeader;
  }

  /** Whether the partition leaves too few running nodes on its larger side. */
  get blocksMajority(): boolean {
    const cutOff = this.#minority.filter(({ server }) => server !== null);
    return cutOff.length > 0 && cutOff.length > this.#cluster.canLose;
  }

  /** Call this periodically. */
  poll(): void {
    const { leader } = this.#cluster;
    if (this.#awaitsNewLeader && leader !== null && !this.#minority.includes(leader)) {
      this.#awaitsNewLeader = false;
      void this.#put(leader, 'majority');
    }
    this.#reportOldEntry();
  }

  async #split(): Promise<void> {
    const { leader, nodes, running, network } = this.#cluster;
    if (nodes.length === 1) return this.#print('a partition needs more nodes: try --nodes 5', 'p');
    if (leader === null) return this.#print('there is no leader to cut off', 'p');
    const followers = running.filter(node => node !== leader);
    const minority = [leader, ...followers].slice(0, Math.max(1, this.#cluster.canLose));
    const others = nodes.filter(node => !minority.includes(node));
    this.#minority = minority;
    this.#awaitsNewLeader = true;
    for (const { driver } of minority) network.cutOff.add(driver!.id);
    this.#print(`cut off ${namesOf(minority)} from ${namesOf(others)}; p heals the network`, 'p');

    const driver = leader.driver!;
    const before = driver.report().raft.last;
    void this.#put(leader, 'minority', MINORITY_TIMEOUT_MS).then(() => this.#read(leader));
    // The driver appends at the end of this turn, possibly together with the writes of clients.
    await new Promise(setImmediate);
    for (let index = before.index + 1; index <= driver.report().raft.last.index; index++) {
      const entry = driver.entryAt(index)!;
      if (Buffer.compare(entry.data, putCommand(KEY, 'minority')) !== 0) continue;
      this.#uncommitted = { node: leader, entry };
      this.#print(`${leader.name} appended "put ${KEY} minority" as ${entryName(entry)}`);
    }
  }

  #put({ name, driver }: DemoNode, value: string, timeoutMs?: number): Promise<void> {
    const put = `"put ${KEY} ${value}"`;
    return call({}, 'unknown', sink =>
      driver!.propose(putCommand(KEY, value), sink, timeoutMs),
    ).then(
      () => this.#print(`${name} committed ${put}`),
      ({ code }: KontikiError) => this.#print(`${name} could not commit ${put}: ${code}`),
    );
  }

  async #read(node: DemoNode): Promise<void> {
    const { name, driver } = node;
    if (driver === null || !this.#minority.includes(node)) return;
    await call({}, 'not-applied', sink => driver.read(sink, MINORITY_TIMEOUT_MS)).catch(
      ({ code }: KontikiError) => this.#print(`${name} refused a read: ${code}`),
    );
  }

  #reportOldEntry(): void {
    if (this.#uncommitted === null) return;
    const { node, entry } = this.#uncommitted;
    if (node.driver === null || node.driver.appliedIndex < entry.index) return;
    this.#uncommitted = null;
    const term = node.driver.entryAt(entry.index)?.term;
    const by = term === undefined ? "the leader's snapshot" : `the entry of term ${term}`;
    this.#print(
      term === entry.term
        ? `${node.name} kept ${entryName(entry)}: it reached a majority after all`
        : `${node.name} replaced ${entryName(entry)} with ${by}`,
    );
  }
}

function namesOf(nodes: readonly DemoNode[]): string {
  return nodes
    .map(({ name, role }) => (role === 'follower' ? name : `${name} (${role})`))
    .join(', ');
}

function entryName({ index, term }: LogId): string {
  return `entry ${index} of term ${term}`;
}
