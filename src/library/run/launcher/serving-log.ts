// Logs where the application serves, and why it stops.

import type { Log } from '../../../core/base/log.ts';
import type { NodeId } from '../../../core/engine/raft/types.ts';
import type { Roster, Serving } from '../decisions/roster.ts';
import { type SuccessionFacts, takesOver } from '../decisions/succession.ts';

type NameOf = (id: NodeId) => string;

/** Completes "it stops, because ..." for an active node that keepsElection() has told to yield. */
export function yieldReason({ roster, queue }: SuccessionFacts, nameOf: NameOf): string {
  const successor = queue.find(id => takesOver(roster, id));
  if (successor === undefined)
    return `the release ${JSON.stringify(roster.release)} has served on another node`;
  const { replaces, isChosen, release } = roster.launchers[successor]!;
  if (replaces) return `${nameOf(successor)} replaces the data`;
  if (isChosen) return `an operator moves it to ${nameOf(successor)}`;
  return `${nameOf(successor)} takes over with the release ${JSON.stringify(release)}`;
}

/** Follows the epochs of the other nodes. An epoch of this node logs its own start and end. */
export class ServingLog {
  readonly #self: NodeId;
  readonly #nameOf: NameOf;
  readonly #log: Log;
  /** `failedAt` is the time of the last failure before the epoch. */
  #logged: (Serving & { readonly failedAt: number | undefined }) | null = null;

  constructor(self: NodeId, nameOf: NameOf, log: Log) {
    this.#self = self;
    this.#nameOf = nameOf;
    this.#log = log;
  }

  /** @param epoch The token of the election's holder. */
  follow({ serving, release, stop, failure }: Roster, epoch: number): void {
    const current = serving?.epoch === epoch && serving.node !== this.#self ? serving : null;
    const before = this.#logged;
    if (current?.epoch === before?.epoch) return;
    this.#logged = current && { ...current, failedAt: failure?.at };
    if (before !== null) {
      const ofFailure = failure?.at !== before.failedAt && failure?.reason;
      const isLost = serving?.epoch === before.epoch;
      const why =
        (stop?.epoch === before.epoch && stop.reason) ||
        ofFailure ||
        (isLost ? 'that node is lost, or has lost the election' : 'that node has ended it');
      const name = this.#nameOf(before.node);
      this.#log('info', `the application no longer serves on ${name}, because ${why}`);
    }
    if (current === null) return;
    const name = this.#nameOf(current.node);
    this.#log('info', `the application serves on ${name}${withRelease(release ?? '')}`);
  }
}

export function withRelease(release: string): string {
  return release === '' ? '' : `, with the release ${JSON.stringify(release)}`;
}
