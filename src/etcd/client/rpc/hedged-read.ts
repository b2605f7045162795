// Hedged reads: a read that is unanswered after half its deadline is also sent to a second server. The first may be
// hung or newly partitioned. It may also just be slow, so its request is not cancelled.

import { systemClock } from '../../../core/base/system-clock.ts';
import { Failure, isTransient } from './failure.ts';

const RETRY_MS = 100;

export interface HedgedRead<A> {
  ask(deadlineMs: number): Promise<A | Failure>;
  /** Called if the second server answered first. */
  won(): void;
}

export function hedge<A>(
  first: Promise<A | Failure>,
  second: HedgedRead<A>,
  deadlineMs: number,
): Promise<A | Failure> {
  const endAt = performance.now() + deadlineMs;
  return new Promise((resolve, reject) => {
    let isAnswered = false;
    const leftMs = () => Math.max(1, endAt - performance.now());
    const askAfter = (ms: number) =>
      systemClock.after(ms, () => void second.ask(leftMs()).then(heard, reject));
    const heard = (answer: A | Failure) => {
      if (isAnswered) return;
      if (answer instanceof Failure && answer.needsFailover) {
        // If the first server was the leader, the second one fails until there is a new one.
        if (isTransient(answer)) timer = askAfter(RETRY_MS);
        return;
      }
      second.won();
      resolve(answer);
    };
    let timer = askAfter(Math.ceil(deadlineMs / 2));
    void first.then(resolve, reject).then(() => {
      isAnswered = true;
      timer.cancel();
    });
  });
}
