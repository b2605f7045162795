// The @Cron() decorator, with the arguments and defaults of @nestjs/schedule.

import { checkNames, invalid, wrongValue } from '../../../core/base/check-options.ts';
import {
  RUN_OPTIONS,
  type ScheduledRun,
  type ScheduleOptions,
} from '../../../shared/coordination/schedules/definition.ts';

/** The defaults differ from those of schedule(): the local time zone, `missed` and `crashed` 'skip', `drainMs` the module's or 20,000. */
export interface CronOptions extends Omit<ScheduleOptions, 'cron'> {
  /** Identifies the job across replicas and releases. Default `Class.method`. */
  readonly name?: string;
  /** This process does not register the job. Default false. */
  readonly disabled?: boolean;
  /** Has no effect, because runs never overlap. */
  readonly waitForCompletion?: true;
  /** Calls the method with the ScheduledRun. Default false: it gets no arguments. */
  readonly passRun?: boolean;
}

export interface CronJob {
  readonly name: string;
  /** `Class.method`. */
  readonly origin: string;
  readonly options: ScheduleOptions;
  readonly work: (run: ScheduledRun) => unknown;
}

interface Declaration {
  readonly method: string | symbol;
  readonly cron: string;
  readonly options: CronOptions;
}

/** Declarations are kept on the prototype, because another decorator may replace the method. */
const DECLARATIONS = Symbol.for('kontiki.cron');
const OPTIONS = [
  ...RUN_OPTIONS,
  'timeZone',
  'missed',
  'crashed',
  'name',
  'disabled',
  'waitForCompletion',
  'passRun',
];

/** Runs a method of a provider or controller at each due time, on one of the replicas. */
export function Cron(time: string | Date, options: CronOptions = {}): MethodDecorator {
  checkNames(options, OPTIONS);
  if ((options.waitForCompletion ?? true) !== true)
    throw wrongValue('waitForCompletion', options.waitForCompletion, 'true, as runs never overlap');
  const cron = expressionOf(time);
  return (prototype, method, descriptor) => {
    if (typeof prototype !== 'object' || typeof descriptor?.value !== 'function')
      throw invalid('@Cron() needs a method that is not static, and experimentalDecorators.');
    const value = [...declarationsOn(prototype), { method, cron, options }];
    Object.defineProperty(prototype, DECLARATIONS, { value, configurable: true });
  };
}

/** The enabled jobs of an instance. A method that overrides another does not inherit its @Cron(). */
export function cronJobsOf(instance: object): CronJob[] {
  const chain: object[] = [];
  for (let at = Object.getPrototypeOf(instance); at !== null; at = Object.getPrototypeOf(at))
    chain.push(at);
  return chain.flatMap(prototype =>
    declarationsOn(prototype)
      .filter(({ method }) => chain.find(one => Object.hasOwn(one, method)) === prototype)
      .flatMap(declaration => jobOf(instance, declaration) ?? []),
  );
}

function declarationsOn(prototype: object): readonly Declaration[] {
  return Object.getOwnPropertyDescriptor(prototype, DECLARATIONS)?.value ?? [];
}

function jobOf(instance: object, { method, cron, options }: Declaration): CronJob | null {
  const origin = `${instance.constructor.name}.${String(method)}`;
  const { name = origin, disabled, passRun, waitForCompletion: _, ...rest } = options;
  if (disabled) return null;
  const { timeZone = localTimeZone(), missed = 'skip', crashed = 'skip' } = rest;
  return {
    name,
    origin,
    options: { ...rest, cron, timeZone, missed, crashed },
    // A method such as sync(force = false) would take the run for its own parameter.
    work: run => Reflect.apply(Reflect.get(instance, method), instance, passRun ? [run] : []),
  };
}

function expressionOf(time: string | Date): string {
  if (typeof time === 'string') return time;
  if (!(time instanceof Date) || Number.isNaN(time.getTime()))
    throw wrongValue('the time of @Cron()', time, 'a cron expression or a Date');
  return new Date(Math.ceil(time.getTime() / 1000) * 1000).toISOString();
}

function localTimeZone(): string {
  const { timeZone } = new Intl.DateTimeFormat().resolvedOptions();
  // An empty TZ means UTC.
  if (timeZone) return timeZone === 'Etc/Unknown' ? 'UTC' : timeZone;
  throw invalid('the local time zone has no IANA name. Pass timeZone to @Cron(), or correct TZ.');
}
