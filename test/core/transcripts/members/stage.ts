// The machines of a transcript, and a stand-in for Raft: the script says who stands for election, and a leader copies
// its configurations to the members that it is linked with. So a transcript shows the members' decisions alone.

import { isMember, quorumHolds, quorumIndex } from '../../../../src/core/engine/raft/quorum.ts';
import { NO_NODE } from '../../../../src/core/engine/raft/types.ts';
import type { BackupLookup, MembersSettings } from '../../../../src/core/members/io.ts';
import { MemoryNetwork } from '../../../../src/core/transport/memory.ts';
import { Prng } from '../../../../src/verify/sim/time/prng.ts';
import { Actor, type Disk } from './actor.ts';
import { homeOf } from './describe.ts';

const STEP_MS = 50;

export class Stage {
  now = 0;
  readonly lines: string[] = [];
  readonly network = new MemoryNetwork({
    schedule: run => this.#due.push(run),
    now: () => this.now,
  });
  /** By name: `2` is node 2, and `2b` another machine with that id. */
  readonly actors = new Map<string, Actor>();
  readonly disks = new Map<string, Disk>();
  /** The last entry that a leader gets through to a machine, where the script limits that. */
  readonly limits = new Map<string, number>();
  /** The checksum of the newest backup that each machine sees, or `damaged`. */
  readonly backups = new Map<string, string>();
  founders: readonly number[] = [1, 2, 3];
  readonly random = (): number => this.#chance.float();
  readonly #chance = Prng.stream(1, 'transcript');
  readonly #due: (() => void)[] = [];
  #births = 0;

  actor(name: string): Actor {
    const actor = this.actors.get(name);
    if (actor === undefined) throw new Error(`${name} does not run`);
    return actor;
  }

  disk(name: string): Disk {
    const disk = this.disks.get(name) ?? {
      birth: ++this.#births,
      log: [],
      commitIndex: 0,
      recovery: null,
    };
    this.disks.set(name, disk);
    return disk;
  }

  backupOf(name: string): BackupLookup {
    const checksum = this.backups.get(name);
    if (checksum === undefined) return { kind: 'none' };
    if (checksum === 'damaged') return { kind: 'unreadable', problem: checksum };
    return {
      kind: 'found',
      checksum,
      name: checksum,
      id: checksum,
      predecessors: [],
      undeclared: [],
      silentMax: 0,
    };
  }

  /** A process that listens, and has not read its disk yet. */
  boot(name: string, options: ReadonlyMap<string, string>): Actor {
    const actor = new Actor(this, name, this.disk(name), this.#settings(name, options));
    this.actors.set(name, actor);
    actor.listen();
    return actor;
  }

  #settings(name: string, options: ReadonlyMap<string, string>): MembersSettings {
    const id = Number.parseInt(name, 10);
    const address = options.get('at') ?? homeOf(id);
    const listed = options.get('declare') ?? options.get('peers');
    const ids = new Set([...(listed?.split(',').map(Number) ?? this.founders), id]);
    const peers = [...ids].map(peer => ({
      id: peer,
      address: peer === id ? address : homeOf(peer),
    }));
    return {
      id,
      address,
      peers,
      birth: this.disk(name).birth,
      clusterId: 1,
      random: this.random,
      join: options.has('join'),
      returns: options.has('rejoin') || options.has('declare'),
      restores: options.has('restore'),
      refusesEmpty: options.has('refuse-empty'),
      declares: options.has('declare') ? peers.map(peer => peer.address) : undefined,
      requestTimeoutMs: 5000,
      finishesUpgrades: false,
      confirmsRemoval: true,
    };
  }

  stop(name: string): void {
    const actor = this.actors.get(name);
    this.actors.delete(name);
    actor?.step({ kind: 'stopped' });
    void actor?.transport.close();
  }

  elect(candidate: Actor): void {
    const voters = this.#linkedWith(candidate).filter(({ abstains }) => !abstains);
    const { config } = candidate.core.book.newest;
    const wins =
      candidate.isEligible &&
      voters.includes(candidate) &&
      config.voters.includes(candidate.id) &&
      quorumHolds(config, id => voters.some(voter => voter.id === id));
    if (wins) for (const voter of voters) voter.leader = candidate.id;
    candidate.say(wins ? 'is elected' : 'is not elected');
  }

  /** Whether a read barrier passes: the node has all that a leader with a majority has committed. */
  isCurrent(actor: Actor): boolean {
    const leader = this.#linkedWith(actor).find(({ id, leader }) => id === leader);
    if (leader === undefined || actor.disk.commitIndex < leader.disk.commitIndex) return false;
    const reached = this.#linkedWith(leader).map(({ id }) => id);
    return quorumHolds(leader.core.book.newest.config, id => reached.includes(id));
  }

  say(name: string, text: string): void {
    this.lines.push(`  ${name.padEnd(2)} ${text}`);
  }

  pass(ms: number): void {
    for (const until = this.now + ms; this.now < until; this.now += STEP_MS) {
      this.deliver();
      this.#replicate();
      for (const actor of this.actors.values()) actor.fireTimers();
    }
  }

  deliver(): void {
    this.network.refresh();
    while (this.#due.length > 0) this.#due.shift()!();
  }

  #replicate(): void {
    const all = [...this.actors.values()];
    for (const actor of all) if (actor.leader !== actor.id) actor.leader = NO_NODE;
    for (const actor of all) if (actor.leader === actor.id) this.#lead(actor);
  }

  #lead(leader: Actor): void {
    const { config } = leader.core.book.newest;
    const reached = this.#linkedWith(leader).filter(
      one => one === leader || isMember(config, one.id),
    );
    for (const actor of reached) {
      actor.leader = leader.id;
      const missing = leader.disk.log.slice(actor.disk.log.length, this.limits.get(actor.name));
      for (const entry of missing) actor.append(entry);
    }
    const commitIndex = quorumIndex(
      config,
      id => reached.find(one => one.id === id)?.disk.log.length ?? 0,
    );
    for (const actor of reached) actor.commitTo(commitIndex);
    if (commitIndex === 0) leader.leader = NO_NODE;
  }

  /** The node itself, and the running processes with which it has links both ways. */
  #linkedWith(actor: Actor): Actor[] {
    const isLinked = (other: Actor) =>
      other.backlog === null && other.transport.isUp(actor.id) && actor.transport.isUp(other.id);
    return [...this.actors.values()].filter(other => other === actor || isLinked(other));
  }
}
