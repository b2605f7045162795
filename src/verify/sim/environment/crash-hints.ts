// What simulated transports report about their peers' presence. The peers of a killed process find it gone after a redial,
// or only see its connections close. Those of a machine without power notice nothing.
// Unless the run has a single fault, hints are also late, missing at some peers,
// or false, and some nodes get none.

import type { NodeId } from '../../../core/engine/raft/types.ts';
import { WIRE_VERSION } from '../../../core/engine/wire/message.ts';
import type { Prng } from '../time/prng.ts';
import type { Process } from '../time/process.ts';
import type { World } from '../time/world.ts';
import type { SimTransport } from './sim-transport.ts';

const REDIAL_US = 10_000;
const REDIAL_US_MAX = 1_000_000;
const LATE_US = 300_000;

interface HintParts {
  readonly world: World;
  readonly chance: Prng;
  readonly areReliable: boolean;
  /** `closed` if no dial is refused. */
  readonly hint: 'closed' | 'gone';
  /** The transports of the running processes. */
  readonly transports: ReadonlyMap<NodeId, SimTransport>;
  isCut(from: NodeId, to: NodeId): boolean;
}

export class CrashHints {
  readonly #parts: HintParts;
  readonly #ended = new Set<NodeId>();

  constructor(parts: HintParts) {
    this.#parts = parts;
  }

  started({ node }: Process): void {
    const showsRestart = this.#parts.hint === 'closed' && this.#ended.has(node);
    for (const other of this.#parts.transports.keys()) {
      if (other === node) continue;
      // Over TCP, the handshake shows the restart before any message reaches the new process.
      if (showsRestart) this.#after(0, other, observer => observer.noticePresence(node, 'gone'));
      this.#after(REDIAL_US, other, observer => observer.noticePresence(node, 'connected'));
      this.#after(REDIAL_US, node, observer => observer.noticePresence(other, 'connected'));
    }
  }

  ended({ node, hasLostPower }: Process): void {
    this.#ended.add(node);
    if (hasLostPower) return;
    for (const other of this.#parts.transports.keys())
      if (!this.#parts.isCut(node, other)) this.#refuse(other, node);
  }

  /** Half of the partitions and resets come from a firewall that rejects connections. */
  interrupted(from: NodeId, to: NodeId): void {
    const { areReliable, chance, world } = this.#parts;
    if (!areReliable && chance.substream(world.now).chance(0.5)) this.#refuse(to, from);
  }

  #refuse(node: NodeId, peer: NodeId): void {
    const { areReliable, chance } = this.#parts;
    if (!areReliable && chance.chance(0.1)) return;
    const isLate = !areReliable && chance.chance(0.2);
    const us = isLate ? chance.heavyTail(LATE_US) : chance.between(REDIAL_US / 2, REDIAL_US);
    this.#after(us, node, observer => {
      observer.noticeLoss(peer, 0);
      observer.noticePresence(peer, this.#parts.hint);
      this.#redial(node, peer, 2 * REDIAL_US);
    });
  }

  #redial(node: NodeId, peer: NodeId, us: number): void {
    const { transports, isCut, hint } = this.#parts;
    this.#after(Math.min(us, REDIAL_US_MAX), node, observer => {
      const isBack = transports.has(peer) && !isCut(peer, node);
      if (isBack || hint === 'gone') observer.noticePresence(peer, isBack ? 'connected' : 'gone');
      // A process that never returns would otherwise cost events for the rest of the run.
      if (!isBack && (transports.has(peer) || us < REDIAL_US_MAX)) this.#redial(node, peer, 2 * us);
    });
  }

  #after(us: number, node: NodeId, run: (observer: SimTransport) => void): void {
    const { transports, world, areReliable } = this.#parts;
    const observer = transports.get(node);
    if (observer !== undefined && (areReliable || observer.wireVersion === WIRE_VERSION))
      world.after(us, 'notice', observer.process, () => run(observer));
  }
}
