// A budget for the messages between nodes. A retransmission storm violates no safety property and only wastes messages,
// so it needs its own check. The budget is a multiple of what a fault-free cluster with all members would send;
// normal runs use less than a quarter of it.

import type { Message } from '../../../core/engine/raft/messages.ts';
import { isStatusMessage } from '../../../core/replica/status/status-message.ts';
import type { Plan } from '../types.ts';
import type { Judge } from './judge.ts';

/** The size of a run, from which its budget is computed. */
export interface Demand {
  readonly simulatedMs: number;
  /** The number of nodes that ever existed. */
  readonly members: number;
  /** Calls of clients, or entries committed: whichever are more. */
  readonly operations: number;
}

/** The budget for appends and their replies, as a multiple of the fault-free traffic. */
const APPENDS_MAX = 5;
/** When appends are lost, each gap causes this share of the in-flight window to be sent again. */
const WINDOW_SHARE = 1 / 16;
/** Votes, forwarded commands, reads and chunks of snapshots, in multiples of the demand. */
const OTHERS_MAX = 4;
/** The lowest baseline, so that a short run can afford a snapshot and a few elections. */
const DEMAND_MIN = 1000;

export class Traffic {
  /** Those of `messages` that carry statuses for the health verdict. */
  statuses = 0;
  #appends = 0;
  #others = 0;

  get messages(): number {
    return this.#appends + this.#others;
  }

  sent(message: Message): void {
    const { kind } = message;
    if (isStatusMessage(message)) this.statuses += 1;
    const isAppend = kind === 'append' || kind === 'appendAccepted' || kind === 'appendRejected';
    if (isAppend) this.#appends += 1;
    else this.#others += 1;
  }

  /** Called at the end of a run. */
  check(judge: Judge, plan: Plan, demand: Demand): void {
    const base = Math.max(DEMAND_MIN, messagesFor(plan, demand));
    const again = losesAppends(plan) ? plan.inflightMessagesMax * WINDOW_SHARE : 0;
    const appendsMax = base * APPENDS_MAX * (1 + again);
    judge.check('traffic', 0, this.#appends <= appendsMax, () => {
      return `${this.#appends} appends and replies exceed the budget of ${Math.round(appendsMax)}`;
    });
    const othersMax = base * OTHERS_MAX;
    judge.check('traffic', 0, this.#others <= othersMax, () => {
      return `${this.#others} messages other than appends exceed the budget of ${Math.round(othersMax)}`;
    });
  }
}

function losesAppends(plan: Plan): boolean {
  const { lossRate, reorderRate, corruptRate, queueMessagesMax, inflightMessagesMax } = plan;
  return lossRate + reorderRate + corruptRate > 0 || queueMessagesMax < inflightMessagesMax;
}

/** Heartbeats with their answers all the time, and an append with its answer for each operation. */
function messagesFor({ tickMs, heartbeatTicks }: Plan, demand: Demand): number {
  const { simulatedMs, members, operations } = demand;
  const heartbeats = simulatedMs / (tickMs * heartbeatTicks);
  return 2 * Math.max(1, members - 1) * heartbeats + 2 * members * operations;
}
