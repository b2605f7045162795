// Answers a session's command as soon as the service's thread has applied it. The replica's own answer needs another round
// trip between the threads, and on a busy service it would wait for the event loop a second time.
//
// Only a write without an unanswered predecessor is answered this way. So answers keep their order, and the replica's
// limits for pending calls count at most a few calls too many.

import type { Clock } from '../../../core/base/clock.ts';
import type { Entry, LogIndex } from '../../../core/raft/types.ts';
import type { Reply, SinkName } from './forwarded.ts';

interface FirstWrite {
  readonly session: unknown;
  readonly sequence: unknown;
  readonly resolve: (reply: Reply) => void;
  /** The index of its entry, once it has got its direct answer. */
  index: LogIndex;
}

export class DirectAnswers {
  /** The index of the last direct answer, until the replica has given that answer too. Otherwise 0. */
  aheadIndex: LogIndex = 0;
  readonly #clock: Clock;
  #unanswered = 0;
  #first: FirstWrite | null = null;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Resolves to the earlier of the two answers to a call. */
  track(name: SinkName, args: readonly unknown[], ofReplica: Promise<Reply>): Promise<Reply> {
    if (name === 'read' || name === 'whenApplied') return ofReplica;
    const isFirst = this.#unanswered++ === 0 && name === 'proposeInSession';
    const reply = isFirst ? this.#awaitEither(args, ofReplica) : ofReplica;
    reply.then(this.#answered, this.#answered);
    return reply;
  }

  /** Called with commands once they are part of the state. */
  applied(commands: readonly Entry[], replies: readonly unknown[]): void {
    const first = this.#first;
    if (first === null) return;
    const at = commands.findIndex(
      ({ session, sequence }) => session === first.session && sequence === first.sequence,
    );
    if (at === -1) return;
    const { index, term } = commands[at]!;
    // The replica must hear of the batch before the caller can block this thread.
    this.#clock.endOfTurn(() => {
      if (this.#first !== first) return;
      this.#first = null;
      this.aheadIndex = first.index = index;
      first.resolve([replies[at], index, term]);
    });
  }

  #awaitEither([session, sequence]: readonly unknown[], ofReplica: Promise<Reply>): Promise<Reply> {
    const { promise, resolve, reject } = Promise.withResolvers<Reply>();
    const first = { session, sequence, resolve, index: 0 };
    this.#first = first;
    void ofReplica.then(resolve, reject).then(() => {
      if (this.#first === first) this.#first = null;
      if (this.aheadIndex === first.index) this.aheadIndex = 0;
    });
    return promise;
  }

  readonly #answered = (): void => {
    this.#unanswered -= 1;
  };
}
