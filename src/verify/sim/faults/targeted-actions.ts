// The actions of targeted faults (targeted-faults.ts). They start in the middle of a step: links are cut at once, before the
// step's messages leave, and all other actions wait for the end of the current event.

import type { NodeId } from '../../../core/engine/raft/types.ts';
import type { Loss } from '../../../core/engine/storage/memory/inode.ts';
import type { Member } from '../cluster/member.ts';
import type { Prng } from '../time/prng.ts';
import type { FaultParts } from './faults.ts';
import type { NetworkFaults } from './network-faults.ts';
import type { TargetedFault } from './targeted-faults.ts';

export interface TargetedActionParts extends FaultParts {
  readonly links: NetworkFaults;
  readonly electionUs: number;
  readonly loss: (chance: Prng) => Loss | null;
  /** Arms a follow-up under the same fault number. */
  readonly arm: (ambush: TargetedFault) => void;
}

type Way = 'both' | 'in' | 'out';

const DIE_WITHIN = 4;
const FLOOD_MAX = 40;

export class TargetedActions {
  readonly #parts: TargetedActionParts;

  constructor(parts: TargetedActionParts) {
    this.#parts = parts;
  }

  /** Performs the action and returns its description. */
  strike(ambush: TargetedFault, id: NodeId): string | null {
    const { chance, action } = ambush;
    const member = this.#parts.cluster.member(id);
    if (member?.incarnation == null) return null;
    switch (action) {
      case 'alone':
        return this.#cutOff(member, new Set(), chance);
      case 'deaf':
        return this.#cutOff(member, new Set(), chance, 'in');
      case 'few':
        return this.#cutOff(member, this.#drawFew(member, chance), chance);
      case 'crash':
      case 'crashSoon':
      case 'crashAll':
        return this.#crash(member, action, chance);
      case 'die':
        member.disk.mood.dieAt = chance.between(1, DIE_WITHIN);
        return `dies ${member.disk.mood.dieAt} operations on`;
      case 'pause':
        return this.#pause(member, chance);
      case 'stall':
        return this.stall(member, chance);
      case 'flood':
        return this.#flood(member, chance);
      case 'change':
        this.#soon(() => this.#parts.operator.changeAt(member, chance));
        return 'is asked for a change';
      case 'changeAlone':
        return this.#changeAlone(member, ambush);
    }
  }

  /** Stalls the disk: operations that start during the stall take very long. */
  stall(member: Member, chance: Prng): string {
    const { world, electionUs } = this.#parts;
    const us = electionUs * chance.logUniform(0.5, 10);
    const { mood } = member.disk;
    mood.slowness = Math.max(1, us / mood.syncUs);
    world.after(us, 'fault', null, () => {
      mood.slowness = 1;
    });
    return `its disk hangs for ${Math.round(us / 1000)} ms`;
  }

  #cutOff(
    member: Member,
    but: ReadonlySet<NodeId>,
    chance: Prng,
    way: Way = chance.pick(['both', 'both', 'both', 'in', 'out'] as const),
  ): string {
    const { cluster, links, electionUs } = this.#parts;
    const others = cluster.members.filter(({ id, state }) => {
      return id !== member.id && state !== 'gone' && !but.has(id);
    });
    const inward = others.map(({ id }) => [id, member.id] as const);
    const outward = others.map(({ id }) => [member.id, id] as const);
    const pairs = way === 'both' ? [...inward, ...outward] : way === 'in' ? inward : outward;
    const us = chance.heavyTail(3 * electionUs);
    const reached = but.size === 0 ? 'alone' : `with {${[...but]}} only`;
    const what = `${reached} (${way}) for ${Math.round(us / 1000)} ms`;
    links.partition({ what, pairs }, us);
    return what;
  }

  /** Picks a minority of the other nodes, often the newest members, so that new entries reach few disks. */
  #drawFew(member: Member, chance: Prng): Set<NodeId> {
    const ids = this.#parts.cluster.members
      .filter(({ id, state }) => id !== member.id && state !== 'gone')
      .map(({ id }) => id);
    const count = chance.between(1, Math.max(1, Math.ceil(ids.length / 2) - 1));
    const inOrder = chance.chance(0.5) ? ids.reverse() : chance.shuffle(ids);
    return new Set(inOrder.slice(0, count));
  }

  #crash(member: Member, action: 'crash' | 'crashSoon' | 'crashAll', chance: Prng): string {
    const { world, cluster, plan, loss } = this.#parts;
    const how = loss(chance);
    const waitUs = 1000 * chance.heavyTail(plan.delayMs + plan.syncMs);
    const { incarnation } = member;
    world.after(action === 'crash' ? 0 : waitUs, 'fault', null, () => {
      if (member.incarnation !== incarnation) return;
      const victims = action === 'crashAll' ? [...cluster.members] : [member];
      for (const victim of victims) cluster.kill(victim, how);
    });
    return `${action}, ${how ?? 'kill'}`;
  }

  #pause(member: Member, chance: Prng): string {
    const { world, cluster, electionUs } = this.#parts;
    const us = Math.round(chance.heavyTail(2 * electionUs));
    this.#soon(() => cluster.pause(member, world.now + us));
    return `pauses for ${Math.round(us / 1000)} ms`;
  }

  /** Proposes a burst of commands at this node, and isolates it before they are replicated. */
  #flood(member: Member, chance: Prng): string {
    const count = chance.between(2, FLOOD_MAX);
    this.#soon(() => {
      this.#parts.flood(member, count, chance);
      this.#cutOff(member, new Set(), chance);
    });
    return `gets ${count} commands, then alone`;
  }

  #changeAlone(member: Member, { number, chance }: TargetedFault): string {
    const { operator, arm } = this.#parts;
    arm({ number, trigger: 'configured', action: chance.pick(['alone', 'few']), chance, skip: 0 });
    this.#soon(() => operator.changeAt(member, chance));
    return 'is asked for a membership change, and isolated once it appends it';
  }

  #soon(run: () => void): void {
    this.#parts.world.after(0, 'fault', null, run);
  }
}
