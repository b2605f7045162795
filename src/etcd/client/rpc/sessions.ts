// Numbers a client's writes in sessions, so that each takes effect once however often it is sent (proto/kontiki.proto).
//
// A session allows only a few writes in flight, so a busy client opens several. Servers without sessions, such as etcd,
// get plain writes.

import { SessionNumbers } from '../../../core/base/session-numbers.ts';
import { Code, kontikiErrors } from '../../api/errors.ts';
import { SESSION_WRITES_MAX } from '../../api/store.ts';
import { ClientError } from '../client-error.ts';
import { ERROR_GRACE_MS, within } from '../within.ts';
import type { Caller, CallSettings, RepeatSettings } from './caller.ts';
import { type Call, calls } from './calls.ts';

const SESSIONS_MAX = 16;
/** How soon to check again whether the servers support sessions, which they may after an upgrade. */
const RECHECK_MS = 60_000;

interface SessionSlot {
  readonly session: SessionNumbers;
  readonly number: number;
}

export class Sessions {
  readonly #caller: Caller;
  readonly #sessions: SessionNumbers[] = [];
  #opening: Promise<void> | null = null;
  #unsupportedUntil = Number.NEGATIVE_INFINITY;
  /** The writes that wait for a free slot in a session, oldest first. */
  readonly #waiting = new Set<() => void>();

  constructor(caller: Caller, isUsed: boolean) {
    this.#caller = caller;
    if (!isUsed) this.#unsupportedUntil = Number.POSITIVE_INFINITY;
  }

  /** Makes a write that takes effect at most once. The outcome is unknown only if the call finally fails. */
  async write<Q, A>(call: Call<Q, A>, request: Q, settings: RepeatSettings): Promise<A> {
    if (performance.now() < this.#unsupportedUntil)
      return this.#caller.call(call, request, settings);
    const endAt = performance.now() + (settings.deadlineMs ?? this.#caller.deadlineMs);
    for (;;) {
      const slot = await this.#reserveSlot({ ...settings, deadlineMs: endAt - performance.now() });
      const deadlineMs = Math.max(1, endAt - performance.now());
      if (slot === null) return this.#caller.call(call, request, { ...settings, deadlineMs });
      const { session, number } = slot;
      try {
        const named = { ...settings, deadlineMs, session: `${session.id}/${number}` };
        return await this.#caller.call(call, request, named);
      } catch (error) {
        if (!(error instanceof ClientError) || error.text !== kontikiErrors.sessionEnded.text) {
          throw error;
        }
        this.#forget(session);
        // Only a write that certainly had no effect may be retried in another session.
        if (error.outcome === 'unknown' && settings.repeat !== 'always') throw error;
      } finally {
        session.release(number);
        this.#wake(session.room);
      }
    }
  }

  /** Reserves a sequence number in a session. Returns null if the servers do not support sessions. */
  async #reserveSlot({ deadlineMs, signal }: CallSettings): Promise<SessionSlot | null> {
    const endAt = performance.now() + deadlineMs!;
    for (;;) {
      if (performance.now() < this.#unsupportedUntil) return null;
      for (const session of this.#sessions) {
        const number = session.take();
        if (number !== null) return { session, number };
      }
      const leftMs = endAt - performance.now();
      if (this.#sessions.length >= SESSIONS_MAX) await this.#waitForSlot(leftMs, signal);
      else await within(this.#open(Math.max(1, leftMs)), leftMs + ERROR_GRACE_MS, signal);
    }
  }

  /** Opens one session at a time: concurrent callers wait for the same one. */
  #open(deadlineMs: number): Promise<void> {
    this.#opening ??= this.#requestSession(deadlineMs).finally(() => {
      this.#opening = null;
    });
    return this.#opening;
  }

  async #requestSession(deadlineMs: number): Promise<void> {
    try {
      const { session } = await this.#caller.call(calls.openSession, {}, { deadlineMs });
      this.#sessions.push(new SessionNumbers(session, SESSION_WRITES_MAX));
    } catch (error) {
      if (!(error instanceof ClientError)) throw error;
      if (error.code !== Code.UNIMPLEMENTED) throw error.withOutcome('not-applied');
      this.#unsupportedUntil = performance.now() + RECHECK_MS;
    }
  }

  /** Resolves when a slot may have become free. */
  async #waitForSlot(leftMs: number, signal: AbortSignal | undefined): Promise<void> {
    const { promise: woken, resolve: wake } = Promise.withResolvers<void>();
    this.#waiting.add(wake);
    try {
      await within(woken, leftMs, signal);
    } finally {
      this.#waiting.delete(wake);
    }
  }

  #wake(count: number): void {
    let left = count;
    for (const wake of this.#waiting) {
      if (left-- <= 0) return;
      this.#waiting.delete(wake);
      wake();
    }
  }

  #forget(session: SessionNumbers): void {
    const at = this.#sessions.indexOf(session);
    if (at >= 0) this.#sessions.splice(at, 1);
    this.#wake(SESSION_WRITES_MAX);
  }
}
