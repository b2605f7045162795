// Progress output for long commands: one updating line on a terminal, otherwise a new line every ten seconds.

import type { CliStream, Environment } from './context.ts';

const TERMINAL_MS = 200;
const LINES_MS = 10_000;
const CLEAR = '\r\x1b[K';

export class Progress {
  readonly #stream: CliStream;
  readonly #isTerminal: boolean;
  #timer: NodeJS.Timeout | undefined;

  constructor(stream: CliStream, env: Environment) {
    this.#stream = stream;
    this.#isTerminal = stream.isTTY === true && env['TERM'] !== 'dumb';
  }

  /** Starts reporting. `text` receives the elapsed milliseconds and returns one line. */
  start(text: (elapsedMs: number) => string): void {
    const startedAt = performance.now();
    const show = () => {
      const line = text(performance.now() - startedAt);
      this.#stream.write(this.#isTerminal ? `${CLEAR}${line}` : `${line}\n`);
    };
    this.#timer = setInterval(show, this.#isTerminal ? TERMINAL_MS : LINES_MS);
  }

  /** Clears the line before something else is written. */
  clear(): void {
    if (this.#isTerminal) this.#stream.write(CLEAR);
  }

  end(): void {
    clearInterval(this.#timer);
    this.clear();
  }
}
