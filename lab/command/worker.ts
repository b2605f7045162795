// The thread in which scenarios run, so that the main thread can end an endless loop.

import { parentPort, workerData } from 'node:worker_threads';
import { CHECKS } from '../checks.ts';
import type { Failure } from '../cluster/failure.ts';
import { type Result, runKontiki, runService, runStudent } from '../run.ts';
import { SCENARIOS } from '../scenarios/index.ts';
import { isOfService } from '../scenarios/scenario.ts';
import { StudentModule } from '../student/student-module.ts';
import { describeCause, describeFailure, type Language, WORDS } from '../words/words.ts';
import { InputError } from './input-error.ts';
import type { Layers } from './layers.ts';
import { Progress } from './progress.ts';

export interface WorkerData {
  readonly programs: Layers['programs'];
  readonly language: Language;
  readonly progress: SharedArrayBuffer;
}

export interface Job {
  readonly scenario: string;
  readonly seed: number;
  readonly records: boolean;
}

export type Answer = { readonly result: Result } | Pick<InputError, 'kind' | 'details'>;

const { programs, language, progress: buffer } = workerData as WorkerData;
const modules = programs && {
  raft: new StudentModule(programs.raft),
  service: new StudentModule(programs.service),
};
const progress = new Progress(buffer);

function run({ scenario: name, seed, records }: Job): Promise<Result> {
  const words = WORDS[language];
  const record = (failure: Failure): string =>
    [describeFailure(words, failure), describeCause(words, failure) ?? ''].join(' ').trimEnd();
  const options = { seed, ...(records && { record }) };
  if (modules === null) return runKontiki(SCENARIOS.find(one => one.name === name)!, options);
  const check = CHECKS.find(one => one.name === name)!;
  const watched = { ...options, begins: progress.begins.bind(progress) };
  return isOfService(check)
    ? runService(check, modules, watched)
    : runStudent(check, modules.raft, watched);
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
