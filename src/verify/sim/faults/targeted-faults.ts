// Targeted faults (the fault class `ambush`). A fault at a random time rarely hits the microseconds in which only the
// leader has an entry or a membership change. A targeted fault waits for such a trigger on any node and then strikes
// that node; Figure 8 of the Raft paper and the membership bug of 2015 need this timing. Trigger and action are drawn
// at random, so unforeseen combinations occur too.

import type { TraceEvent } from '../../../core/engine/raft/trace.ts';
import type { NodeId } from '../../../core/engine/raft/types.ts';
import type { Prng } from '../time/prng.ts';

/** The Raft events that can trigger a targeted fault. */
export const TRIGGERS = [
  'elected',
  'appended',
  'configured',
  'committed',
  'voted',
  'truncated',
  'installed',
  'handedOver',
] as const;
export type Trigger = (typeof TRIGGERS)[number];

/**
 * What happens to the node then.
 * - `alone`: cut off, in both directions or one; `deaf`: it hears nobody;
 * - `few`: it reaches a minority, often those that joined last;
 * - `crash`, `crashSoon`, `crashAll`, `die` (at one of its next disk operations), `pause`;
 * - `stall`: its disk hangs; `flood`: many commands at once, then cut off;
 * - `change`: it is asked for a membership change at once; `changeAlone`: and then cut off.
 */
export const ACTIONS = [
  'alone',
  'deaf',
  'few',
  'crash',
  'crashSoon',
  'crashAll',
  'die',
  'pause',
  'stall',
  'flood',
  'change',
  'changeAlone',
] as const;
export type Action = (typeof ACTIONS)[number];

export interface TargetedFault {
  /** The number of the fault. */
  readonly number: number;
  readonly trigger: Trigger;
  readonly action: Action;
  readonly chance: Prng;
  /** The number of matching triggers to let pass first. */
  skip: number;
}

/** The most targeted faults that wait at once. With more, every step would trigger one. */
const ARMED_MAX = 4;

export class TargetedFaults {
  #armed: TargetedFault[] = [];
  readonly #strike: (ambush: TargetedFault, node: NodeId) => void;

  constructor(strike: (ambush: TargetedFault, node: NodeId) => void) {
    this.#strike = strike;
  }

  /** Arms a targeted fault, dropping the oldest if there are too many. */
  arm(ambush: TargetedFault): void {
    this.#armed.push(ambush);
    if (this.#armed.length > ARMED_MAX) this.#armed.shift();
  }

  end(): void {
    this.#armed = [];
  }

  /** Called with every step of every core. */
  onStep(event: TraceEvent): void {
    for (let i = 0; i < this.#armed.length; i++) {
      const ambush = this.#armed[i]!;
      if (!matchesTrigger(ambush.trigger, event) || ambush.skip-- > 0) continue;
      this.#armed.splice(i, 1);
      this.#strike(ambush, event.node);
      // At most one fault per step.
      return;
    }
  }
}

function matchesTrigger(trigger: Trigger, { was, now, rules }: TraceEvent): boolean {
  const leads = now.role === 'leader';
  switch (trigger) {
    case 'elected':
      return leads && was.role !== 'leader';
    case 'appended':
      return leads && was.role === 'leader' && now.last.index > was.last.index;
    case 'configured':
      if (!leads || now.last.index === was.last.index) return false;
      return rules.some(({ rule, note }) => {
        return (rule === '§4.1' || rule === '§4.3') && !note.startsWith('refused');
      });
    case 'committed':
      return leads && now.commitIndex > was.commitIndex;
    case 'voted':
      return !leads && now.votedFor !== was.votedFor && now.votedFor !== 0;
    case 'truncated':
      return !leads && rules.some(({ rule }) => rule === 'AE3');
    case 'handedOver':
      return leads && rules.some(({ rule, note }) => rule === '§3.10' && note.endsWith('campaign'));
    case 'installed':
      return rules.some(({ rule }) => rule === 'IS8');
  }
}
