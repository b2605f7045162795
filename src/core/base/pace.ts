// Splits long work into slices, and yields to the event loop between them. A slice ends after a few milliseconds, or
// after a fixed number of steps, because virtual time in the simulator does not advance.

import type { Clock } from './clock.ts';

const SLICE_MS = 2;
const STEPS_PER_TURN = 8;

type Turns = Pick<Clock, 'now' | 'endOfTurn'>;

export class Pace {
  readonly #clock: Turns;
  readonly #stepsPerTurn: number;
  #steps = 0;
  #startedAt: number;

  constructor(clock: Turns, stepsPerTurn = STEPS_PER_TURN) {
    this.#stepsPerTurn = stepsPerTurn;
    this.#clock = clock;
    this.#startedAt = clock.now();
  }

  /** Counts one step, and returns whether the caller should await turn() before the next. */
  get isDue(): boolean {
    this.#steps += 1;
    return this.#steps >= this.#stepsPerTurn || this.#clock.now() - this.#startedAt >= SLICE_MS;
  }

  async turn(): Promise<void> {
    await new Promise<void>(resolve => this.#clock.endOfTurn(resolve));
    this.#steps = 0;
    this.#startedAt = this.#clock.now();
  }
}

/** Yields the same content, and lets the event loop turn between pieces. */
export async function* paced(
  content: AsyncIterable<Uint8Array>,
  clock: Clock,
): AsyncGenerator<Uint8Array, void> {
  const pace = new Pace(clock);
  for await (const piece of content) {
    yield piece;
    if (pace.isDue) await pace.turn();
  }
}

export async function mapPaced<T, R>(
  items: Iterable<T>,
  pace: Pace,
  map: (item: T) => R,
): Promise<R[]> {
  const results: R[] = [];
  for (const item of items) {
    if (pace.isDue) await pace.turn();
    results.push(map(item));
  }
  return results;
}

/** Limits how many tasks may continue in one event loop turn. Waiting tasks continue in arrival order. */
export class Turnstile {
  readonly #clock: Turns;
  readonly #tasksPerTurn: number;
  readonly #waiting: (() => void)[] = [];
  #passed = 0;

  constructor(clock: Turns, tasksPerTurn: number) {
    this.#clock = clock;
    this.#tasksPerTurn = tasksPerTurn;
  }

  async pass(): Promise<void> {
    if (this.#passed++ < this.#tasksPerTurn) return;
    if (this.#waiting.length === 0) this.#clock.endOfTurn(() => this.#turn());
    await new Promise<void>(resolve => this.#waiting.push(resolve));
  }

  #turn(): void {
    const next = this.#waiting.splice(0, this.#tasksPerTurn);
    this.#passed = next.length;
    for (const resolve of next) resolve();
    if (this.#waiting.length > 0) this.#clock.endOfTurn(() => this.#turn());
  }
}
