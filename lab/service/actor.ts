// A server or a client of a student's service as a process. Every entry into the student's code goes through `run()`.

import { Prng } from '../../src/verify/sim/time/prng.ts';
import type { Process } from '../../src/verify/sim/time/process.ts';
import type { Activity } from '../cluster/failure.ts';
import type { Surroundings } from '../cluster/server.ts';
import { InputError } from '../command/input-error.ts';
import { virtualGlobals } from '../student/globals.ts';
import type { Verdict } from '../student/step.ts';
import type { Running, Student } from '../student/student.ts';
import type { StudentModule } from '../student/student-module.ts';
import type { Trace } from './trace.ts';

/** The parts of a run that the servers and clients of a service share. */
export interface ServiceParts {
  readonly module: StudentModule;
  readonly student: Student;
  readonly cluster: Surroundings;
  readonly trace: Trace;
}

export class Actor implements Running {
  readonly process: Process;
  readonly random: Prng;
  readonly #parts: ServiceParts;
  readonly #pendingTimers = new Set<object>();
  #held: { readonly timers: ReadonlySet<object>; readonly due: (() => void)[] } | null = null;
  #activity: Activity = { kind: 'constructor' };

  constructor(process: Process, parts: ServiceParts) {
    const { seed = 1 } = parts.cluster.settings;
    this.process = process;
    this.random = Prng.stream(seed, 'service', process.node, process.world.events);
    this.#parts = parts;
  }

  /** The event that is running, or that ran last. */
  get activity(): Activity {
    return this.#activity;
  }

  /** Creates an object of the student's class, from a fresh copy of the module. */
  construct<T>(type: 'KvServer' | 'KvClient', host: object, methods: readonly (keyof T)[]): T {
    const { student, module } = this.#parts;
    const globals = virtualGlobals({
      process: this.process,
      random: this.random,
      clockSpeed: 1,
      pendingTimers: this.#pendingTimers,
      timerSet: () => this.abortOn(student.spend('timerStorm', 1)),
      fire: (callback, timer) => {
        if (this.#held?.timers.has(timer)) this.#held.due.push(callback);
        else this.run({ kind: 'timer' }, callback);
      },
      threw: error => this.threw(error),
      print: text => student.print(this.process.node, text),
    });
    const made = new (module.evaluate<T>(globals, type))(host);
    const name = methods.find(method => typeof made[method] !== 'function');
    if (name !== undefined) throw new InputError('noServiceMethod', { type, name: String(name) });
    return made;
  }

  /** Keeps the timers that are set now from firing, until the returned function is called. Later ones fire on time. */
  holdTimers(): () => void {
    const held = { timers: new Set(this.#pendingTimers), due: [] };
    this.#held = held;
    return () => {
      this.#held = null;
      for (const callback of held.due) this.after(0, { kind: 'timer' }, callback);
    };
  }

  /** Runs code as an event of its own, unless the process has ended by then. */
  after(ms: number, activity: Activity, code: () => unknown): void {
    this.process.world.after(ms * 1000, 'client', this.process, () => this.run(activity, code));
  }

  run(activity: Activity, code: () => unknown): void {
    this.#activity = activity;
    this.resume();
    try {
      const result = code();
      if (result instanceof Promise) result.catch(error => this.threw(error));
    } catch (error) {
      this.threw(error);
    }
  }

  /** Marks this process as the one that runs. */
  resume(): void {
    this.process.stir();
    this.#parts.student.begin(this, this.process.node, this.#activity, true);
  }

  endEvent(): void {
    this.process.calm();
  }

  threw(error: unknown): void {
    this.#report(this.#parts.student.verdictOn(error, this.#parts.module));
  }

  /** Reports a failure and throws, which ends a loop of the student's code. */
  abortOn(verdict: Verdict): void {
    this.#report(verdict);
    if (verdict !== null) throw new Error('the lab has ended this scenario');
  }

  #report(verdict: Verdict): void {
    if (verdict === null) return;
    const [kind, details] = verdict;
    const place = { server: this.process.node, activity: this.#activity, isInService: true };
    this.#parts.cluster.report({ kind, details, ...place });
  }
}
