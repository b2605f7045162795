// The globals that a student's Raft sees in place of Node's: virtual timers and clocks, seeded randomness, a console.

import { format, promisify } from 'node:util';
import type { SimEvent } from '../../src/verify/sim/time/event-queue.ts';
import type { Prng } from '../../src/verify/sim/time/prng.ts';
import type { Process } from '../../src/verify/sim/time/process.ts';
import { replacing, virtualCalendars } from './calendars.ts';

/** These do I/O, or complete in real time. */
const REFUSED = [
  ...['fetch', 'WebSocket', 'Request', 'Response', 'Blob', 'File', 'WebAssembly'],
  ...['MessageChannel', 'BroadcastChannel', 'CompressionStream', 'DecompressionStream'],
  ...['crypto', 'navigator', 'localStorage', 'sessionStorage', 'Atomics', 'FinalizationRegistry'],
  ...['PerformanceMark', 'PerformanceObserver'],
] as const;

export const GLOBAL_NAMES = [
  ...['setTimeout', 'setInterval', 'setImmediate', 'queueMicrotask'],
  ...['clearTimeout', 'clearInterval', 'clearImmediate'],
  ...['Date', 'performance', 'Temporal', 'Intl', 'AbortSignal', 'Math', 'console', 'process'],
  ...['globalThis', 'global'],
  ...REFUSED,
] as const;

export interface Globals {
  readonly values: Readonly<Record<string, unknown>>;
  /** Fails the scenario for the use of something that the lab does not have. */
  refuse(name: string): never;
}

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
  fire(callback: () => void, timer: object): void;
  print(text: string): void;
  /** Reports an error, also if the student's code goes on to catch it. */
  threw(error: Error): void;
}

type Callback = (...args: unknown[]) => void;

/** Has the methods of Node's Timeout. */
class Timer {
  static #lastId = 0;
  readonly #machine: Machine;
  readonly #callback: () => void;
  readonly #delayUs: number;
  readonly #repeats: boolean;
  #event: SimEvent | null = null;
  #isClosed = false;
  #hasRef = true;
  /** Given out when the timer is first converted to a number. */
  #id: number | undefined;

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
    const event = process.world.after(this.#delayUs, 'timer', process, () => {
      this.#machine.fire(() => {
        // The machine may have delayed this call.
        if (this.#isClosed || this.#event !== event) return;
        if (this.#repeats) this.refresh();
        else this.#machine.pendingTimers.delete(this);
        this.#callback();
      }, this);
    });
    this.#event = event;
    return this;
  }

  close(): this {
    this.#isClosed = true;
    this.#machine.pendingTimers.delete(this);
    if (this.#event !== null) this.#machine.process.world.cancel(this.#event);
    return this;
  }

  ref(): this {
    this.#hasRef = true;
    return this;
  }

  unref(): this {
    this.#hasRef = false;
    return this;
  }

  hasRef(): boolean {
    return this.#hasRef;
  }

  [Symbol.dispose](): void {
    this.close();
  }

  [Symbol.toPrimitive](): number {
    return (this.#id ??= ++Timer.#lastId);
  }

  /** Takes a timer or its number. */
  static clear(machine: Machine, timer: unknown): void {
    if (timer instanceof Timer) timer.close();
    else if (typeof timer === 'number' || typeof timer === 'string') {
      for (const one of machine.pendingTimers) if (#id in one && one.#id === +timer) one.close();
    }
  }
}

export function virtualGlobals(machine: Machine): Globals {
  const refuse = (name: string): never => {
    const error = new Error(`${name} is not available in the lab`);
    machine.threw(error);
    throw error;
  };
  /** Returns an object that has only these members. Any other use is refused. */
  const only = (name: string, members: object): object =>
    new Proxy(members, {
      get: (target, key) =>
        Object.hasOwn(target, key) || typeof key === 'symbol'
          ? Reflect.get(target, key)
          : refuse(`${name}.${key}`),
      apply: () => refuse(name),
      construct: () => refuse(name),
    });
  const elapsedMs = (): number => machine.process.world.nowMs * machine.clockSpeed;
  const soon = (run: Callback, ...args: unknown[]): void => {
    void Promise.resolve().then(() => run(...args));
  };
  const print = (...values: unknown[]): void => machine.print(format(...values));
  const values: Record<string, unknown> = {
    ...virtualTimers(machine),
    ...virtualCalendars(() => EPOCH_MS + Math.floor(elapsedMs())),
    queueMicrotask: soon,
    performance: only('performance', { now: elapsedMs, timeOrigin: EPOCH_MS }),
    Math: Object.create(Math, { random: { value: () => machine.random.float() } }),
    console: only('console', {
      log: print,
      info: print,
      debug: print,
      warn: print,
      error: print,
      dir: print,
      assert: (holds: unknown, ...rest: unknown[]) => holds || print('Assertion failed', ...rest),
    }),
    process: only('process', { env: process.env, nextTick: soon }),
  };
  for (const name of REFUSED) values[name] = only(name, Refused);
  values['global'] = values['globalThis'] = Object.setPrototypeOf(values, globalThis);
  return { values, refuse };
}

/** A proxy can intercept calls and `new` only if its target is a class or function. */
class Refused {}

function virtualTimers(machine: Machine): object {
  const setTimer = (repeats: boolean, run: Callback, ms: unknown, args: unknown[]): Timer => {
    if (typeof run !== 'function') throw new TypeError('a timer needs a function');
    return new Timer(machine, () => run(...args), ms, repeats);
  };
  const clear = (timer: unknown): void => Timer.clear(machine, timer);
  const sleep = (ms: unknown, value: unknown): Promise<unknown> =>
    new Promise(resolve => setTimer(false, resolve, ms, [value]));
  const timeout = (ms: number): AbortSignal => {
    const controller = new AbortController();
    const abort = (): void => controller.abort(new DOMException('The time is up', 'TimeoutError'));
    setTimer(false, abort, ms, []);
    return controller.signal;
  };
  return {
    setTimeout: Object.assign(
      (run: Callback, ms: unknown, ...args: unknown[]) => setTimer(false, run, ms, args),
      { [promisify.custom]: sleep },
    ),
    setInterval: (run: Callback, ms: unknown, ...args: unknown[]) => setTimer(true, run, ms, args),
    setImmediate: Object.assign(
      (run: Callback, ...args: unknown[]) => setTimer(false, run, 1, args),
      { [promisify.custom]: (value: unknown) => sleep(1, value) },
    ),
    clearTimeout: clear,
    clearInterval: clear,
    clearImmediate: clear,
    AbortSignal: replacing(AbortSignal, { timeout }),
  };
}
