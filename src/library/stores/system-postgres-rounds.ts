// Groups the calls for the lease, the journal and the mailboxes into rounds. A round is one round trip for all calls that
// wait, so a call waits behind one other round trip at most, however slow the database is.

import { setTimeout as pause } from 'node:timers/promises';
import { onAbort } from '../../core/base/abort.ts';
import { notPerformed } from './not-performed.ts';
import { type Statement, SUBJECTS } from './system-postgres-batch.ts';
import type { Row } from './system-postgres-queue.ts';

/** Gets a connection, calls `take`, and sends those statements at once. Resolves to a result for each. */
export type SendRound = (
  take: () => Statement[],
  signal: AbortSignal,
) => Promise<(Row[] | Error)[]>;

interface Call {
  readonly statement: Statement;
  state: 'unsent' | 'sent' | 'ended';
  end(result: Row[] | { readonly error: unknown }): void;
}

/** Each call is a subtransaction, and more than 64 of those slow down the whole database. */
const ROUND_MAX = { calls: 32, bytes: 256 * 1024 };
/** After a slow round, the next one waits briefly for the calls that follow from its results. They would lose a round trip. */
const GATHER = { afterMs: 50, share: 1 / 8, msMax: 30 };

export class Rounds {
  readonly #send: SendRound;
  readonly #waiting = new Set<Call>();
  #isRunning = false;
  #callAborted: () => void = () => {};

  constructor(send: SendRound) {
    this.#send = send;
  }

  run(statement: Statement, signal?: AbortSignal): Promise<Row[]> {
    return new Promise((resolve, reject) => {
      signal?.throwIfAborted();
      const call: Call = {
        statement,
        state: 'unsent',
        end: result => {
          if (Array.isArray(result)) resolve(result);
          else reject(call.state === 'unsent' ? notPerformed(result.error) : result.error);
          call.state = 'ended';
          this.#waiting.delete(call);
          forget();
        },
      };
      const forget = onAbort(signal, () => {
        call.end({ error: signal!.reason });
        this.#callAborted();
      });
      this.#waiting.add(call);
      if (this.#isRunning) return;
      this.#isRunning = true;
      queueMicrotask(() => void this.#drain());
    });
  }

  async #drain(): Promise<void> {
    while (this.#waiting.size > 0) {
      const from = performance.now();
      const isAnswered = await this.#round(this.#nextCalls());
      const ms = performance.now() - from;
      if (isAnswered && ms > GATHER.afterMs && this.#waiting.size > 0)
        await pause(Math.min(GATHER.share * ms, GATHER.msMax));
    }
    this.#isRunning = false;
  }

  /** The oldest calls, and those for the lease even if the round is full. */
  #nextCalls(): Call[] {
    const calls: Call[] = [];
    let bytes = 0;
    for (const call of this.#waiting) {
      const isFull = calls.length >= ROUND_MAX.calls || bytes >= ROUND_MAX.bytes;
      if (isFull && call.statement.subject !== 'lease') continue;
      calls.push(call);
      bytes += call.statement.data?.length ?? 0;
    }
    const rank = ({ statement }: Call) => SUBJECTS.indexOf(statement.subject);
    return calls.sort((a, b) => rank(a) - rank(b));
  }

  async #round(chosen: readonly Call[]): Promise<boolean> {
    const abandoned = new AbortController();
    let calls = chosen;
    this.#callAborted = () => {
      if (calls.every(({ state }) => state === 'ended')) abandoned.abort();
    };
    const take = () => {
      calls = calls.filter(({ state }) => state === 'unsent');
      for (const call of calls) call.state = 'sent';
      return calls.map(({ statement }) => statement);
    };
    try {
      const results = await this.#send(take, abandoned.signal);
      for (const [i, call] of calls.entries()) {
        const result = results[i];
        call.end(Array.isArray(result) ? result : { error: result });
      }
      return true;
    } catch (error) {
      for (const call of calls) call.end({ error });
      return false;
    } finally {
      this.#callAborted = () => {};
    }
  }
}
