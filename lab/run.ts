// Runs one scenario with one seed, on Kontiki or on a student's Raft.

import type { Cluster } from './cluster/cluster.ts';
import { type Failure, ScenarioFailed } from './cluster/failure.ts';
import { RaftLab } from './cluster/raft-lab.ts';
import { Recorder } from './cluster/recorder.ts';
import { InputError } from './command/input-error.ts';
import { kontikiLab } from './kontiki/kontiki.ts';
import { ServiceLab } from './kontiki/service-lab.ts';
import type { RaftScenario, Scenario } from './scenarios/scenario.ts';
import { type Listener, Student } from './student/student.ts';
import type { StudentModule } from './student/student-module.ts';

const PRINTS_KEPT = 20;

export interface Print {
  readonly server: number;
  readonly text: string;
  readonly atMs: number;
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
}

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
  return scenario.part === '3'
    ? new Run(new ServiceLab(settings), options).play(scenario.run)
    : new Run(kontikiLab(settings), options).play(scenario.run);
}

export async function runStudent(
  scenario: RaftScenario,
  module: StudentModule,
  options: RunOptions & Partial<Pick<Listener, 'begins'>>,
): Promise<Result> {
  const settings = { ...scenario.settings, seed: options.seed };
  const persists = scenario.part === '2C' || scenario.part === '2D';
  const student = new Student(module, settings.servers, persists, {
    begins: options.begins ?? (() => {}),
    printed: (server, text, atMs) => run.print({ server, text, atMs }),
  });
  const run: Run<RaftLab> = new Run(new RaftLab(settings, student), options);
  const onRejection = (error: unknown): void => student.rejected(error);
  process.on('unhandledRejection', onRejection);
  try {
    return await run.play(scenario.run);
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
    const recording = this.#recorder?.text(failure && this.#describe!(failure)) ?? null;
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
