// Sends the parts of one epoch as binary commands (page-command.ts), several at a time, and repeats them until their outcome is known.

import { encodePageCommand, PageReply, type Position } from '../../run-format/page-command.ts';
import type { StoredPart } from '../../run-format/page-parts.ts';
import type { RunState } from './run-state.ts';
import { SentRows } from './sent-rows.ts';

export class Deposed extends Error {
  constructor() {
    super('another node has taken over');
  }
}

const IN_FLIGHT_MAX = 4;

interface Proposal {
  readonly command: Uint8Array;
  /** Never rejects. */
  readonly outcome: Promise<{ readonly reply: number } | { readonly error: unknown }>;
}

export class PartSender {
  readonly #state: RunState;
  readonly #signal: AbortSignal;
  readonly #sent = new SentRows();
  /** That of the last command. */
  #position: Position;
  #inFlight: Proposal[] = [];
  /** A command may still be applied after an error, so nothing else may be written in this epoch. */
  #failure: { readonly error: unknown } | null = null;

  constructor(state: RunState, position: Position, signal: AbortSignal) {
    this.#state = state;
    this.#position = position;
    this.#signal = signal;
  }

  /** Proposes the part, and resolves once there is room for another. */
  send(part: StoredPart): Promise<void> {
    if (this.#failure !== null) return Promise.reject(this.#failure.error);
    const sent = this.#sent;
    // Staged rows may be discarded, and a bulk load would only fill the cache.
    if (part.isStaged) sent.clear();
    const pages = [...new Map(part.pages)];
    const position = { epoch: this.#position.epoch, sequence: this.#position.sequence + 1 };
    const command = encodePageCommand(position, { ...part, pages }, number => sent.get(number));
    this.#position = position;
    this.#inFlight.push(this.#propose(command));
    if (!part.isStaged) sent.add(pages);
    return this.#waitUntilAtMost(IN_FLIGHT_MAX - 1);
  }

  /** Resolves once all parts are committed, and in the local state. */
  landed(): Promise<void> {
    return this.#waitUntilAtMost(0);
  }

  /** Call it before any other write to the rows. */
  forgetRows(): void {
    this.#sent.clear();
  }

  async #waitUntilAtMost(inFlight: number): Promise<void> {
    if (this.#failure !== null) throw this.#failure.error;
    try {
      while (this.#inFlight.length > inFlight) {
        const outcome = await this.#inFlight[0]!.outcome;
        if ('error' in outcome) await this.#state.beforeRetry(outcome.error);
        else if (outcome.reply === PageReply.deposed) throw new Deposed();
        if ('reply' in outcome && outcome.reply === PageReply.applied) this.#inFlight.shift();
        else await this.#repeatAll();
      }
    } catch (error) {
      this.#failure = { error };
      throw error;
    }
  }

  /** The state refuses the successors of a lost command. */
  async #repeatAll(): Promise<void> {
    await Promise.all(this.#inFlight.map(({ outcome }) => outcome));
    this.#signal.throwIfAborted();
    this.#inFlight = this.#inFlight.map(({ command }) => this.#propose(command));
  }

  #propose(command: Uint8Array): Proposal {
    const outcome = this.#state.propose(command, this.#signal).then(
      reply => ({ reply }),
      error => ({ error }),
    );
    return { command, outcome };
  }
}
