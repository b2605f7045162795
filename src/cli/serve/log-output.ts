// One destination of the server's log. If it is full, closed or slow, lines are dropped and counted while the server
// keeps running. The next successful write reports how many were dropped.

import type { CliStream } from '../terminal/context.ts';

/** The maximum backlog for a slow reader, to bound the server's memory. */
const UNREAD_BYTES_MAX = 1024 * 1024;

/** The members of a Node stream that report errors and backpressure. Streams in tests may lack them. */
interface StreamHealth {
  readonly writableLength?: number;
  on?(event: 'error', listener: () => void): unknown;
  removeAllListeners?(event: 'error'): unknown;
}

export class LogOutput {
  readonly #stream: CliStream & StreamHealth;
  #lost = 0;

  constructor(stream: CliStream & StreamHealth) {
    this.#stream = stream;
    // A closed pipe or a full disk ends other commands (see main.ts), but must not end a server.
    stream.removeAllListeners?.('error');
    stream.on?.('error', () => {
      this.#lost += 1;
    });
  }

  /** The number of dropped lines not yet reported. */
  get lost(): number {
    return this.#lost;
  }

  write(line: string): void {
    if ((this.#stream.writableLength ?? 0) > UNREAD_BYTES_MAX) {
      this.#lost += 1;
      return;
    }
    const lost = this.#lost;
    try {
      if (lost > 0) this.#stream.write(lostLinesWarning(lost));
      this.#lost -= lost;
      this.#stream.write(line);
    } catch {
      // File writes are synchronous, so they throw instead of emitting an error.
      this.#lost = lost + 1;
    }
  }
}

function lostLinesWarning(lost: number): string {
  const msg = 'log lines were lost: the output was full, closed or slow';
  return `${JSON.stringify({ level: 'warn', ts: new Date().toISOString(), msg, lost })}\n`;
}
