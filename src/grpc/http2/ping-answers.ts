// Go's clients measure their connection with a new PING as soon as the last one is answered: for a single caller that
// is a second round trip beside each call. So a peer that pings without pause gets its answers at a pace.

const PACE_MS = 10;
/** Pings in quick succession that are answered at once: a new connection finds the size of its window with them. */
const PROMPT_PINGS = 16;

export class PingAnswers {
  readonly #answer: (payload: Uint8Array) => void;
  #held: Uint8Array | null = null;
  #timer: NodeJS.Timeout | undefined;
  #answeredAt = 0;
  #inSuccession = 0;

  constructor(answer: (payload: Uint8Array) => void) {
    this.#answer = answer;
  }

  /** One answer is held at the most, and answers keep their order. */
  pinged(payload: Uint8Array): void {
    this.#release();
    const isSoon = performance.now() - this.#answeredAt < PACE_MS;
    this.#inSuccession = isSoon ? this.#inSuccession + 1 : 0;
    this.#held = new Uint8Array(payload);
    if (this.#inSuccession < PROMPT_PINGS) this.#release();
    else this.#timer = setTimeout(this.#release, PACE_MS).unref();
  }

  readonly #release = (): void => {
    const payload = this.#held;
    if (payload === null) return;
    clearTimeout(this.#timer);
    this.#held = null;
    this.#answeredAt = performance.now();
    this.#answer(payload);
  };
}
