// Runs one scenario or set of small cases with one seed, on Kontiki or on a student's Raft and service.

import { AddedFields } from './cases/added-fields.ts';
import { CaseLab, TESTED } from './cases/case-lab.ts';
import { type CaseSet, casesOf } from './cases/index.ts';
import { isScenario, STUDENT_CHECKS, type StudentCheck } from './checks.ts';
import type { Cluster } from './cluster/cluster.ts';
import { type Activity, type Failure, ScenarioFailed } from './cluster/failure.ts';
import { RaftLab } from './cluster/raft-lab.ts';
import { Recorder } from './cluster/recorder.ts';
import { InputError } from './command/input-error.ts';
import { kontikiLab } from './kontiki/kontiki.ts';
import { KontikiServiceLab } from './kontiki/service-lab.ts';
import { isOfService, type Scenario, type ServiceScenario } from './scenarios/scenario.ts';
import { StudentServiceLab } from './service/service-lab.ts';
import type { Step } from './student/step.ts';
import { type Listener, Student } from './student/student.ts';
import type { StudentModule } from './student/student-module.ts';

const PRINTS_KEPT = 20;

export interface Print {
  readonly server: number;
  readonly text: string;
  readonly atMs: number;
}

export interface CaseEvent {
  readonly server: number;
  readonly atMs: number;
  readonly activity: Activity;
  /** Null if the event ended with an exception. */
  step: Step | null;
}

export interface Result {
  readonly failure: Failure | null;
  readonly virtualMs: number;
  readonly messages: number;
  readonly bytes: number;
  /** Equal for equal runs. */
  readonly hash: string;
  /** The last lines that a student's code has printed. */
  readonly prints: readonly Print[];
  /** The run for the playground, if it was recorded. */
  readonly recording: string | null;
  /** The number of small cases that have passed. */
  readonly cases?: number;
  /** The events of the server that failed a small case. */
  readonly failedCase?: { readonly servers: number; readonly events: readonly CaseEvent[] };
  /** The added field of a request because of which the small cases could not run. */
  readonly unknownField?: string;
}

export const EMPTY_RESULT: Result = {
  failure: null,
  virtualMs: 0,
  messages: 0,
  bytes: 0,
  hash: '',
  prints: [],
  recording: null,
};

export interface RunOptions {
  readonly seed: number;
  /** Records the run, and describes its failure for the recording. */
  readonly record?: (failure: Failure) => string;
}

export function runKontiki(
  scenario: Scenario,
  options: RunOptions & { readonly isHarsh?: boolean },
): Promise<Result> {
  const harsh = options.isHarsh ? scenario.harsh : {};
  const settings = { ...scenario.settings, ...harsh, seed: options.seed };
  return isOfService(scenario)
    ? new Run(new KontikiServiceLab(settings), options).play(scenario.run)
    : new Run(kontikiLab(settings), options).play(scenario.run);
}

type StudentOptions = RunOptions & Partial<Pick<Listener, 'begins' | 'ended'>>;

export function runStudent(
  check: StudentCheck,
  module: StudentModule,
  options: StudentOptions,
): Promise<Result> {
  if (!isScenario(check)) return runCases(check, module, options);
  const settings = { ...check.settings, seed: options.seed };
  const createLab = (student: Student): RaftLab => new RaftLab(settings, student);
  return play(
    { part: check.part, servers: settings.servers, createLab, run: check.run },
    module,
    options,
  );
}

export function runService(
  { part, settings, run }: ServiceScenario,
  modules: { readonly raft: StudentModule; readonly service: StudentModule },
  options: StudentOptions,
): Promise<Result> {
  const createLab = (student: Student): StudentServiceLab =>
    new StudentServiceLab({ ...settings, seed: options.seed }, student, modules.service);
  return play<StudentServiceLab>(
    { part, servers: settings.servers, createLab, run },
    modules.raft,
    options,
  );
}

/** Runs each case on new servers, and stops at the first failure. */
async function runCases(
  { part, sample }: CaseSet,
  module: StudentModule,
  options: StudentOptions,
): Promise<Result> {
  const added = new AddedFields();
  // The sample's own failure is reported when it runs as a scenario.
  await runStudent(STUDENT_CHECKS.find(({ name }) => name === sample)!, module, {
    ...options,
    ended: (_, { sent }) => {
      for (const request of sent) added.observe(request);
    },
  });
  if (added.varying !== null) return { ...EMPTY_RESULT, unknownField: added.varying };
  const cases = casesOf(part);
  for (const { servers, run } of cases) {
    const events: CaseEvent[] = [];
    const createLab = (student: Student): CaseLab =>
      new CaseLab(servers, options.seed, student, added);
    const result = await play({ part, servers, createLab, run }, module, {
      seed: options.seed,
      begins: (server, activity, atMs) => {
        options.begins?.(server, activity, atMs, false);
        events.push({ server, atMs, activity, step: null });
      },
      ended: (_, step) => {
        events.at(-1)!.step = step;
      },
    });
    if (result.failure === null) continue;
    const failed = result.failure.server ?? TESTED;
    return {
      ...result,
      failedCase: { servers, events: events.filter(({ server }) => server === failed) },
    };
  }
  return { ...EMPTY_RESULT, cases: cases.length };
}

interface Script<Lab> {
  readonly part: Scenario['part'];
  readonly servers: number;
  createLab(student: Student): Lab;
  run(lab: Lab): Promise<void>;
}

async function play<Lab extends Cluster>(
  script: Script<Lab>,
  module: StudentModule,
  options: StudentOptions,
): Promise<Result> {
  const student = new Student(module, script.servers, script.part, {
    begins: options.begins ?? (() => {}),
    ended: options.ended ?? (() => {}),
    printed: (server, text, atMs) => run.print({ server, text, atMs }),
  });
  const run: Run<Lab> = new Run(script.createLab(student), options);
  const onRejection = (error: unknown): void => student.rejected(error);
  process.on('unhandledRejection', onRejection);
  try {
    return await run.play(script.run);
  } finally {
    await student.world.settle();
    process.off('unhandledRejection', onRejection);
  }
}

class Run<Lab extends Cluster> {
  readonly #lab: Lab;
  readonly #describe: RunOptions['record'];
  readonly #recorder: Recorder | null;
  readonly #prints: Print[] = [];

  constructor(lab: Lab, { record }: RunOptions) {
    this.#lab = lab;
    this.#describe = record;
    this.#recorder = record === undefined ? null : new Recorder(lab);
  }

  print(print: Print): void {
    if (this.#prints.push(print) > PRINTS_KEPT) this.#prints.shift();
    this.#recorder?.print(print.server, print.text);
  }

  async play(script: (lab: Lab) => Promise<void>): Promise<Result> {
    const lab = this.#lab;
    let failure: Failure | null = null;
    try {
      await script(await lab.open());
      await lab.sleep(0);
    } catch (error) {
      if (error instanceof InputError) throw error;
      failure = error instanceof ScenarioFailed ? error.failure : unexpected(error);
    }
    const recording = this.#recorder?.text(failure, this.#describe!) ?? null;
    const { messages, bytes } = lab.network;
    const { nowMs: virtualMs, hash } = lab.world;
    return { failure, virtualMs, messages, bytes, hash, prints: this.#prints, recording };
  }
}

/** An exception of Kontiki's code, or of the lab's. */
function unexpected(error: unknown): Failure {
  const text = error instanceof Error ? (error.stack ?? error.message) : String(error);
  return { kind: 'threw', details: { error: text } };
}
