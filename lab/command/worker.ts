// The thread in which scenarios run, so that the main thread can end an endless loop.

import { parentPort, workerData } from 'node:worker_threads';
import { STUDENT_CHECKS } from '../checks.ts';
import type { Failure } from '../cluster/failure.ts';
import { type Result, runKontiki, runStudent } from '../run.ts';
import { SCENARIOS } from '../scenarios/index.ts';
import type { Program } from '../student/compile.ts';
import { StudentModule } from '../student/student-module.ts';
import { describeFailure, type Language, WORDS } from '../words/words.ts';
import { InputError } from './input-error.ts';
import { Progress } from './progress.ts';

export interface WorkerData {
  /** Null for Kontiki. */
  readonly program: Program | null;
  readonly language: Language;
  readonly progress: SharedArrayBuffer;
}

export interface Job {
  readonly scenario: string;
  readonly seed: number;
  readonly records: boolean;
}

export type Answer = { readonly result: Result } | Pick<InputError, 'kind' | 'details'>;

const { program, language, progress: buffer } = workerData as WorkerData;
const module = program === null ? null : new StudentModule(program);
const progress = new Progress(buffer);

function run({ scenario: name, seed, records }: Job): Promise<Result> {
  const record = (failure: Failure): string => describeFailure(WORDS[language], failure);
  const options = { seed, ...(records && { record }) };
  if (module === null) return runKontiki(SCENARIOS.find(one => one.name === name)!, options);
  const check = STUDENT_CHECKS.find(one => one.name === name)!;
  return runStudent(check, module, { ...options, begins: progress.begins.bind(progress) });
}

async function answer(job: Job): Promise<Answer> {
  try {
    return { result: await run(job) };
  } catch (error) {
    if (!(error instanceof InputError)) throw error;
    return { kind: error.kind, details: error.details };
  }
}

parentPort!.on('message', async (job: Job) => parentPort!.postMessage(await answer(job)));
