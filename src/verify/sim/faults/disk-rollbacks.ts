// Disk rollback faults. `oldImage` restores an earlier copy of all data, as from a backup or a VM snapshot. With
// `fsyncLie` the log's syncs stop persisting, which shows at the next power loss; other files and the state machine
// keep their data.
//
// No consensus protocol survives, or can detect, the loss of data that a quorum relied on (docs/adr/0010). These faults
// therefore have stricter limits than detectable damage: the lost entries are durable on a quorum of the other nodes,
// term and vote are unchanged, no configuration entry is lost, and only one node is affected at a time.
//
// A lost disk may also be replaced by an empty one under the old id. A bare driver has then forgotten its vote, so all
// other nodes must be in the leader's term and have voted for it or not at all, and the configuration must still be the
// initial one. Whole nodes recognise a new replica (docs/adr/0013), so for them it is enough that a quorum of the
// others has the lost entries.

import {
  type Configuration,
  type LogIndex,
  NO_NODE,
  type NodeId,
} from '../../../core/engine/raft/types.ts';
import { MemoryTree } from '../../../core/engine/storage/memory/tree.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { Member } from '../cluster/member.ts';
import type { DurablePast } from '../oracles/crash-states.ts';
import { isQuorum } from '../oracles/quorums.ts';
import type { Shadow } from '../oracles/shadow.ts';
import type { Prng } from '../time/prng.ts';
import type { World } from '../time/world.ts';

export type RollbackKind = 'oldImage' | 'fsyncLie';

export interface DiskRollbackParts {
  readonly world: World;
  readonly cluster: Cluster;
  readonly shadow: Shadow;
  readonly electionUs: number;
}

/** What a node had durable at some moment. */
interface Image {
  readonly takenAt: number;
  readonly disk: MemoryTree;
  readonly cell: Uint8Array | null;
  readonly past: DurablePast;
  /** Entries were being written, so the image may contain some that `past` does not list. */
  readonly hasWritesInFlight: boolean;
}

const LOG_FILES = 'log/';
const TRIES = 40;

export class DiskRollbacks {
  readonly #parts: DiskRollbackParts;
  /** Once set, no more disks are rolled back. */
  ended = false;

  constructor(parts: DiskRollbackParts) {
    this.#parts = parts;
  }

  /** Takes an image now, and restores it once that is safe. `did` then receives a description. */
  begin(what: RollbackKind, chance: Prng, did: (text: string) => void): void {
    const { cluster, electionUs } = this.#parts;
    const victims = cluster.members.filter(m => m.isRunning && m.shadow.isWhole);
    // Prefer followers: no other node would detect a leader's loss.
    const followers = victims.filter(m => !m.shadow.isLeader);
    const some = followers.length > 0 && chance.chance(0.7) ? followers : victims;
    if (some.length === 0) return;
    const member = chance.pick(some);
    const image = this.#imageOf(member);
    const everyUs = electionUs * chance.logUniform(0.05, 1);
    this.#tryLater({ what, member, image, everyUs, did, left: TRIES });
  }

  /** Replaces the node's disk by an empty one. Returns false if that would violate Raft's assumptions. */
  replaceDisk(member: Member, hasBirths: boolean): boolean {
    const isSafe = hasBirths ? this.#isHeldByOthers(member) : this.#mayForgetAll(member);
    if (isSafe) this.wipe(member);
    return isSafe;
  }

  wipe(member: Member): void {
    this.#parts.cluster.kill(member, 'lost');
    member.disk.putBack(new MemoryTree(), '');
    if (member.cell !== null) member.cell.bytes = null;
    member.shadow.forgetAll();
  }

  #imageOf({ disk, cell, shadow }: Member): Image {
    const { now: takenAt } = this.#parts.world;
    const past = shadow.past();
    const hasWritesInFlight = shadow.firstInFlight !== Infinity;
    return {
      takenAt,
      disk: disk.durableNames(),
      cell: cell?.bytes ?? null,
      past,
      hasWritesInFlight,
    };
  }

  #tryLater(attempt: Attempt): void {
    this.#parts.world.after(attempt.everyUs, 'fault', null, () => {
      if (this.ended || attempt.left === 0) return;
      const { member, image } = attempt;
      if (!member.isUsable) return;
      const isReady = !image.hasWritesInFlight && !isTooSoon(attempt);
      if (isReady && this.#mayForget(member, image.past)) return this.#rollBack(attempt);
      // While the node starts, the result of its last crash has not been checked yet.
      const isOfUse = !image.hasWritesInFlight && member.shadow.votesAsIn(image.past);
      const isOld = member.isRunning && !isOfUse;
      const left = attempt.left - 1;
      this.#tryLater({ ...attempt, image: isOld ? this.#imageOf(member) : image, left });
    });
  }

  #rollBack({ what, member, image, did }: Attempt): void {
    const { shadow, disk, cell } = member;
    const { lastIndex } = shadow.durable;
    this.#parts.cluster.kill(member, 'lost');
    if (what === 'oldImage') {
      disk.putBack(image.disk, '');
      if (cell !== null) cell.bytes = image.cell;
    } else disk.putBack(image.disk, LOG_FILES);
    shadow.rollBack(image.past);
    const ms = Math.round((this.#parts.world.now - image.takenAt) / 1000);
    const lost = `entries ${image.past.log.lastIndex + 1} to ${lastIndex}`;
    did(`node ${member.id} loses ${lost}, the last ${ms} ms`);
  }

  /** Whether the limits at the top of this file allow the rollback. */
  #mayForget(member: Member, past: DurablePast): boolean {
    const { cluster, shadow } = this.#parts;
    if (member.incarnation === null || !member.shadow.isWhole) return false;
    if (cluster.members.some(m => m.isUsable && m.shadow.lacksSome)) return false;
    if (!member.shadow.votesAsIn(past) || !member.shadow.hasOnlyEntriesMore(past)) return false;
    const own = member.shadow.configuration;
    const configs = shadow.liveConfigurations(cluster.founding);
    if (own !== null) configs.push(own);
    return this.#othersHold(member.id, member.shadow.durable.lastIndex, configs);
  }

  #isHeldByOthers({ id, shadow: { durable } }: Member): boolean {
    const { cluster, shadow } = this.#parts;
    return this.#othersHold(id, durable.lastIndex, shadow.liveConfigurations(cluster.founding));
  }

  #mayForgetAll({ id, shadow: { durable } }: Member): boolean {
    const { cluster, shadow } = this.#parts;
    const { founding, members } = cluster;
    const leader = cluster.leader();
    if (leader === null || leader.id === id || durable.lastIndex === 0) return false;
    const configs = shadow.liveConfigurations(founding);
    if (configs.some(config => config !== founding) || !founding.voters.includes(id)) return false;
    const { term } = leader.shadow;
    const agree = members.every(({ id: other, shadow: { vote, term: seen, lacksSome } }) => {
      if (other === id) return !lacksSome;
      const isOfTerm = seen === term && vote.term === term;
      return isOfTerm && !lacksSome && [NO_NODE, leader.id].includes(vote.votedFor);
    });
    return agree && this.#othersHold(id, durable.lastIndex, configs);
  }

  #othersHold(id: NodeId, last: LogIndex, configs: readonly Configuration[]): boolean {
    const { cluster, shadow } = this.#parts;
    const hash = shadow.node(id).durable.chainAt(last);
    const holders = cluster.members
      .filter(m => m.id !== id && m.isUsable && m.shadow.isWhole)
      .filter(({ shadow: { durable } }) => durable.chainAt(last) === hash || durable.base > last)
      .map(m => m.id);
    return configs.every(config => isQuorum(config, holders));
  }
}

/** Delays the fault until a durable state machine is ahead of the log that will be restored. */
function isTooSoon({ what, member: { cell }, image, left }: Attempt): boolean {
  return what === 'fsyncLie' && left > TRIES / 2 && cell !== null && cell.bytes === image.cell;
}

interface Attempt {
  readonly what: RollbackKind;
  readonly member: Member;
  readonly image: Image;
  readonly everyUs: number;
  readonly did: (text: string) => void;
  readonly left: number;
}
