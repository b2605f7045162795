// Raft acknowledges a snapshot before the state machine has restored it, and the leader then gives a new instance a
// vote. If the restore fails, as in a process without the state machine, the second of two voters ends the cluster. So
// a learner holds back the acknowledgement of its first snapshot, and the messages after it, until it has the state.

import type { Clock, Timer } from '../../../core/base/clock.ts';
import type { Message } from '../../../core/engine/raft/messages.ts';
import { INSTALLED } from '../../../core/engine/raft/snapshot.ts';

/** The leader must not take an instance that restores a large state for a dead one. */
const HOLD_MS_MAX = 2000;

export class FirstAcknowledgement {
  readonly #clock: Clock;
  readonly #send: (messages: readonly Message[]) => void;
  readonly #held: Message[] = [];
  #timer: Timer | null = null;
  #isReleased = false;

  constructor(clock: Clock, send: (messages: readonly Message[]) => void) {
    this.#clock = clock;
    this.#send = send;
  }

  /** Returns false if the caller must send the messages. */
  hold(messages: readonly Message[]): boolean {
    if (this.#isReleased || (this.#timer === null && !messages.some(isInstalled))) return false;
    this.#timer ??= this.#clock.after(HOLD_MS_MAX, () => this.release());
    this.#held.push(...messages);
    return true;
  }

  release(): void {
    this.#isReleased = true;
    this.#timer?.cancel();
    if (this.#held.length > 0) this.#send(this.#held.splice(0));
  }
}

function isInstalled(message: Message): boolean {
  return message.kind === 'snapshotReply' && message.next === INSTALLED;
}
