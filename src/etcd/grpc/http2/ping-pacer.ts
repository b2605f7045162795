// Paces PING acknowledgements. Go clients measure bandwidth by sending a new PING as soon as the last one is answered,
// which for a single caller adds a round trip to every call.

const PACE_MS = 10;
/** The number of rapid pings that are answered at once. A new connection uses them to size its window. */
const PROMPT_PINGS = 16;

export class PingPacer {
  readonly #answer: (payload: Uint8Array) => void;
  #held: Uint8Array | null = null;
  #timer: NodeJS.Timeout | undefined;
  #answeredAt = 0;
  #inSuccession = 0;

  constructor(answer: (payload: Uint8Array) => void) {
    this.#answer = answer;
  }

  /** Handles a PING. At most one acknowledgement is delayed, and acknowledgements stay in order. */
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
