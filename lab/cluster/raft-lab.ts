// The steps from which the scenarios of parts 2A to 2D are written: wait for a leader, submit, wait for agreement.

import { shortened } from './applied-log.ts';
import { Cluster } from './cluster.ts';
import type { Server } from './server.ts';

/** Longer than any election timeout that the lab permits. */
export const QUIET_MS = 1500;
const ELECTION_MS_MAX = 6000;
/** A leader counts as established once it has led for this long. */
const ESTABLISHED_MS = 200;
const AGREEMENT_MS_MAX = 12_000;
/** After this long a client submits its command again. */
const ATTEMPT_MS = 1500;

/** A command that a leader has appended to its log. */
export interface Submitted {
  readonly index: number;
  readonly command: string;
}

export class RaftLab<S extends Server = Server> extends Cluster<S> {
  #commands = 0;

  get snapshotsInstalled(): number {
    return this.servers.reduce((sum, server) => sum + server.snapshotsInstalled, 0);
  }

  /** Whether the network loses nothing, so that a leader has no reason to lose its majority. */
  get isLossless(): boolean {
    return this.network.conditions.lost === 0;
  }

  /** Returns the connected server that leads the highest term of all connected servers. */
  currentLeader(): number | undefined {
    const { connected } = this;
    const term = Math.max(...connected.map(id => this.server(id).term));
    return connected.find(id => this.server(id).isLeader && this.server(id).term === term);
  }

  /** Waits for a leader among the connected servers, and returns at the moment of its election. */
  async firstLeader(ms = this.allowed(ELECTION_MS_MAX)): Promise<number> {
    await this.within(ms, () => this.currentLeader() !== undefined);
    return this.currentLeader() ?? this.fail('noLeader', { ms: this.allowed(ELECTION_MS_MAX) });
  }

  /** Waits for an established leader among the connected servers. */
  async leader(): Promise<number> {
    const deadline = this.nowMs + this.allowed(ELECTION_MS_MAX);
    while (this.nowMs < deadline) {
      const leader = await this.firstLeader(deadline - this.nowMs);
      if (!(await this.within(ESTABLISHED_MS, () => this.currentLeader() !== leader)))
        return leader;
    }
    return this.fail('noLeader', { ms: this.allowed(ELECTION_MS_MAX) });
  }

  /** Waits until the connected servers are in one term, and returns it. */
  async commonTerm(): Promise<number> {
    const terms = (): number[] => [...new Set(this.connected.map(id => this.server(id).term))];
    const isCommon = await this.within(this.allowed(QUIET_MS), () => terms().length === 1);
    return isCommon ? terms()[0]! : this.fail('termsDiffer', { terms: terms().join(', ') });
  }

  /** Lets time pass, and fails if one of these servers, which are a minority, is elected meanwhile. */
  async expectNoElection(ids: readonly number[], ms: number): Promise<void> {
    const elected = (): number | undefined => ids.find(id => this.server(id).isLeader);
    if (await this.within(ms, () => elected() !== undefined)) {
      this.fail('minorityLeads', {}, elected());
    }
  }

  /** Submits a new command of at least `length` characters to a server. Returns null if it does not lead. */
  submit(id: number, length = 0): Submitted | null {
    this.#commands += 1;
    const command = `c${this.#commands}`.padEnd(length, '.');
    const index = this.server(id).submit(command);
    return index === null ? null : { index, command };
  }

  /** Submits long and short commands to a server at one instant, and returns those that it has accepted. */
  submitMany(id: number, count: number): Submitted[] {
    // With commands of one length, a size limit that skips an entry would look like one that ends the batch.
    const lengths = Array.from({ length: count }, (_, i) => (i % 3 === 2 ? 700 : 0));
    return lengths.map(length => this.submit(id, length)).filter(one => one !== null);
  }

  /** Submits one command to each server that claims to lead, and returns those servers. */
  submitEverywhere(): number[] {
    return this.ids.filter(id => this.submit(id) !== null);
  }

  /** Returns the number of running servers that have applied the command. */
  countApplied({ index, command }: Submitted): number {
    if (this.applied.commandAt(index) !== command) return 0;
    const hasIt = (id: number): boolean => this.applied.lastIndexOf(id) >= index;
    return this.ids.filter(id => this.server(id).isRunning && hasIt(id)).length;
  }

  /** Waits until all connected servers have applied a command whose leader has kept its majority. */
  async expectApplied(submitted: Submitted): Promise<void> {
    const ms = this.allowed(2 * QUIET_MS);
    const count = this.connected.length;
    if (await this.within(ms, () => this.countApplied(submitted) >= count)) return;
    this.fail('notApplied', { index: submitted.index, command: shortened(submitted.command), ms });
  }

  /** Lets time pass, and fails if one of these commands, which no majority has, is applied meanwhile. */
  async expectUncommitted(commands: readonly Submitted[]): Promise<void> {
    await this.sleep(QUIET_MS);
    const committed = commands.find(one => this.countApplied(one) > 0);
    if (committed !== undefined) this.fail('minorityCommits', { index: committed.index });
  }

  /** Submits commands to the current leader until `count` servers have applied one of them. */
  async agree(count = this.connected.length): Promise<void> {
    const ms = this.allowed(AGREEMENT_MS_MAX);
    const deadline = this.nowMs + ms;
    const attempts: Submitted[] = [];
    const isAgreed = (): boolean => attempts.some(one => this.countApplied(one) >= count);
    while (this.nowMs < deadline) {
      const leader = await this.firstLeader();
      const submitted = this.submit(leader);
      if (submitted !== null) attempts.push(submitted);
      if (await this.within(submitted === null ? 20 : ATTEMPT_MS, isAgreed)) return;
    }
    this.fail('noAgreement', { count, ms });
  }

  /** Reaches agreement among the connected servers several times in a row. */
  async agreeOn(commands: number): Promise<void> {
    for (let i = 0; i < commands; i++) await this.agree();
  }
}
