// The globals that a student's Raft sees in place of Node's: virtual timers and clocks, seeded randomness, a console.

import { format } from 'node:util';
import type { SimEvent } from '../../src/verify/sim/time/event-queue.ts';
import type { Prng } from '../../src/verify/sim/time/prng.ts';
import type { Process } from '../../src/verify/sim/time/process.ts';

export const GLOBAL_NAMES = [
  ...['setTimeout', 'setInterval', 'setImmediate', 'queueMicrotask'],
  ...['clearTimeout', 'clearInterval', 'clearImmediate'],
  ...['Date', 'performance', 'Math', 'console', 'process', 'crypto', 'fetch'],
  ...['globalThis', 'global'],
] as const;

export type Globals = Readonly<Record<(typeof GLOBAL_NAMES)[number], unknown>>;

/** Date.now() at the start of a scenario. Far from 0, as a real clock is. */
const EPOCH_MS = Date.UTC(2030, 0, 1);
const DELAY_MS_MAX = 2 ** 31 - 1;

export interface Machine {
  readonly process: Process;
  readonly random: Prng;
  /** With 0, no timer fires. */
  readonly clockSpeed: number;
  readonly pendingTimers: Set<object>;
  /** Counts a new timer against the budget. */
  timerSet(): void;
  /** Runs a timer's callback as an event of the server. */
  fire(callback: () => void): void;
  print(text: string): void;
}

type Callback = (...args: unknown[]) => void;

/** Has the methods of Node's Timeout. */
class Timer {
  readonly #machine: Machine;
  readonly #callback: () => void;
  readonly #delayUs: number;
  readonly #repeats: boolean;
  #event: SimEvent | null = null;
  #isClosed = false;

  constructor(machine: Machine, callback: () => void, delay: unknown, repeats: boolean) {
    // As in Node, any other delay is one millisecond.
    const ms = Number(delay) >= 1 && Number(delay) <= DELAY_MS_MAX ? Math.ceil(Number(delay)) : 1;
    this.#machine = machine;
    this.#callback = callback;
    this.#delayUs = Math.ceil((ms * 1000) / machine.clockSpeed);
    this.#repeats = repeats;
    this.refresh();
  }

  refresh(): this {
    const { process } = this.#machine;
    if (this.#isClosed || process.isDead) return this;
    this.#machine.timerSet();
    this.#machine.pendingTimers.add(this);
    if (this.#machine.clockSpeed === 0) return this;
    if (this.#event !== null) process.world.cancel(this.#event);
    this.#event = process.world.after(this.#delayUs, 'timer', process, () => {
      this.#machine.fire(() => {
        if (this.#repeats) this.refresh();
        else this.#machine.pendingTimers.delete(this);
        this.#callback();
      });
    });
    return this;
  }

  close(): this {
    this.#isClosed = true;
    this.#machine.pendingTimers.delete(this);
    if (this.#event !== null) this.#machine.process.world.cancel(this.#event);
    return this;
  }

  ref(): this {
    return this;
  }

  unref(): this {
    return this;
  }
}

export function virtualGlobals(machine: Machine): Globals {
  const elapsedMs = (): number => machine.process.world.nowMs * machine.clockSpeed;
  const setTimer = (repeats: boolean, run: Callback, ms: unknown, args: unknown[]): Timer => {
    if (typeof run !== 'function') throw new TypeError('a timer needs a function');
    return new Timer(machine, () => run(...args), ms, repeats);
  };
  const clear = (timer: unknown): void => {
    if (timer instanceof Timer) timer.close();
  };
  const soon = (run: Callback, ...args: unknown[]): void => {
    void Promise.resolve().then(() => run(...args));
  };
  const print = (...values: unknown[]): void => machine.print(format(...values));
  const globals = {
    setTimeout: (run: Callback, ms: unknown, ...args: unknown[]) => setTimer(false, run, ms, args),
    setInterval: (run: Callback, ms: unknown, ...args: unknown[]) => setTimer(true, run, ms, args),
    setImmediate: (run: Callback, ...args: unknown[]) => setTimer(false, run, 1, args),
    queueMicrotask: soon,
    clearTimeout: clear,
    clearInterval: clear,
    clearImmediate: clear,
    Date: virtualDate(() => EPOCH_MS + Math.floor(elapsedMs())),
    performance: { now: elapsedMs },
    Math: Object.create(Math, { random: { value: () => machine.random.float() } }),
    console: only('console', {
      log: print,
      info: print,
      debug: print,
      warn: print,
      error: print,
      dir: print,
      assert: (holds: unknown, ...values: unknown[]) =>
        holds || print('Assertion failed', ...values),
    }),
    process: only('process', { env: process.env, nextTick: soon }),
    crypto: only('crypto', {}),
    fetch: () => unavailable('fetch'),
  };
  const global = Object.create(globalThis, Object.getOwnPropertyDescriptors(globals));
  return { ...globals, globalThis: global, global };
}

function virtualDate(now: () => number): DateConstructor {
  return new Proxy(Date, {
    construct: (_, args: []) => (args.length === 0 ? new Date(now()) : new Date(...args)),
    apply: () => new Date(now()).toString(),
    get: (target, name) => (name === 'now' ? now : Reflect.get(target, name)),
  });
}

/** Returns an object that has only these members, and throws for any other. */
function only(name: string, members: object): object {
  return new Proxy(members, {
    get: (target, key) =>
      key in target || typeof key === 'symbol'
        ? Reflect.get(target, key)
        : unavailable(`${name}.${key}`),
  });
}

function unavailable(name: string): never {
  throw new Error(`${name} is not available in the lab`);
}
