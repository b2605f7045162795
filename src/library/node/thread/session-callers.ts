// Answers a session command in the service's thread as soon as it is applied there. The replica's thread sends the same reply
// two messages later, and alone answers a command that was refused or had been applied before.

import type { KontikiError } from '../../../core/base/errors.ts';
import type { ProposalSink } from '../../../core/engine/driver/driver-types.ts';
import type { Entry, LogIndex, SessionId, Term } from '../../../core/engine/raft/types.ts';

export class SessionCallers {
  /** The newest attempt of each command that has no answer. */
  readonly #waiting = new Map<string, ProposalSink>();

  /** Returns the sink for the replica's answer. The caller gets only the first of the two answers. */
  add(session: SessionId, sequence: number, caller: ProposalSink): ProposalSink {
    const key = keyOf(session, sequence);
    let isAnswered = false;
    const takeCaller = (): ProposalSink | null => {
      if (isAnswered) return null;
      isAnswered = true;
      if (this.#waiting.get(key) === sink) this.#waiting.delete(key);
      return caller;
    };
    const sink: ProposalSink = {
      applied: (reply: unknown, index: LogIndex, term: Term) =>
        takeCaller()?.applied(reply, index, term),
      failed: (error: KontikiError) => takeCaller()?.failed(error),
    };
    this.#waiting.set(key, sink);
    return sink;
  }

  /** Call this with commands that are committed to the state. A session and a sequence number name one command. */
  applied(commands: readonly Entry[], replies: readonly unknown[]): void {
    for (let i = 0; i < commands.length && this.#waiting.size > 0; i++) {
      const { session, sequence, index, term } = commands[i]!;
      if (session !== 0)
        this.#waiting.get(keyOf(session, sequence))?.applied(replies[i], index, term);
    }
  }
}

function keyOf(session: SessionId, sequence: number): string {
  return `${session} ${sequence}`;
}
