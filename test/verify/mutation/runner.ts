// Runs each test again for each living mutant that it reaches. The runs are Vitest's retries, so the test's hooks work.

import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { type RunnerTestCase, type RunnerTestSuite, TestRunner } from 'vitest';
import { RunFiles } from './run-files.ts';

const NONE = -1;
/** A run with this many times the usual steps is in an endless loop. */
const LOOP_FACTOR = 10;
const LOOP_MIN = 100_000;
const TIME_FACTOR = 10;
const TIME_MS_MIN = 5000;
/** Slower tests are left to a later pass, when fewer mutants live. */
const TEST_MS_MAX = Number(process.env.KONTIKI_MUTATION_TEST_MS);

const files = new RunFiles();
const { names } = files.read('plan');
const failed = files.list('failed');
const done = files.list('done');

const mutant = {
  id: NONE,
  steps: 0,
  stepsMax: 0,
  /** Set during the first run of a test: the mutants that would have made a difference. */
  reached: null as Set<number> | null,
  step(): void {
    if (++this.steps > this.stepsMax && this.id !== NONE) throw new Error('an endless loop');
  },
  is(id: number): boolean {
    this.step();
    this.reached?.add(id);
    return id === this.id;
  },
  isAmong(first: number, last: number): boolean {
    this.step();
    return this.reached !== null || (this.id >= first && this.id <= last);
  },
  /** A mutant without effects can only fail a test in which its value differs. */
  compare(value: unknown, others: [number, () => unknown][] | null): unknown {
    if (others === null) return value;
    for (const [id, other] of others) {
      try {
        if (this.reached!.has(id) || Object.is(value, other())) continue;
      } catch {}
      this.reached!.add(id);
    }
    return value;
  },
};
Object.assign(globalThis, { $mutant: mutant });

/** The time of this process, without its waits for a core. */
function costMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000 + performance.eventLoopUtilization().idle;
}

export default class MutationRunner extends TestRunner {
  #runs!: Generator<void, void, boolean>;
  #limitMs = 0;
  #wasAsync = false;

  override async onBeforeRunSuite(suite: RunnerTestSuite): Promise<void> {
    for (const task of suite.tasks) task.concurrent = false;
    await super.onBeforeRunSuite(suite);
  }

  override async onAfterRunSuite(suite: RunnerTestSuite): Promise<void> {
    if ('filepath' in suite && suite.tasks.length > 0) files.add('files', suite.name);
    await super.onAfterRunSuite(suite);
  }

  override async onBeforeRunTask(test: RunnerTestCase): Promise<void> {
    const hash = createHash('sha256').update(readFileSync(test.file.filepath)).digest('hex');
    const key = `${test.id} ${hash}`;
    if (done.has(key)) test.mode = 'skip';
    test.retry = Number.MAX_SAFE_INTEGER;
    this.#runs = this.#runsOf(test.fullName, key);
    this.#runs.next();
    await super.onBeforeRunTask(test);
  }

  async runTask(test: RunnerTestCase): Promise<void> {
    let timer: NodeJS.Timeout | undefined;
    this.#wasAsync = false;
    const turn = setImmediate(() => (this.#wasAsync = true));
    const late = new Promise((_, reject) => {
      if (mutant.id !== NONE) timer = setTimeout(reject, this.#limitMs, new Error('a hang'));
    });
    try {
      await Promise.race([TestRunner.getTestFn(test)(), late]);
    } finally {
      // The test's cleanup must work.
      mutant.id = NONE;
      clearTimeout(timer);
      clearImmediate(turn);
    }
  }

  override async onAfterRetryTask({ result }: RunnerTestCase): Promise<void> {
    if (result!.state === 'skip') return;
    const isLast = this.#runs.next(result!.state === 'pass').done;
    Object.assign(result!, { state: isLast ? 'pass' : 'fail', errors: [new Error('next run')] });
    if (isLast) result!.errors = [];
  }

  /** Each `yield` is one run of the test, and says whether it has passed. */
  *#runsOf(test: string, key: string): Generator<void, void, boolean> {
    const reached = new Set<number>();
    [mutant.reached, mutant.steps] = [reached, 0];
    const hasPassed = yield;
    [mutant.reached, mutant.stepsMax] = [null, LOOP_MIN + LOOP_FACTOR * mutant.steps];
    const living = [...reached].filter(id => !failed.has(names[id]!));
    const from = performance.now();
    const costFrom = costMs();
    if (!hasPassed || (living.length > 0 && !(yield))) return files.add('unusable', test);
    const ms = performance.now() - from;
    if (costMs() - costFrom > TEST_MS_MAX) return;
    this.#limitMs = TIME_MS_MIN + TIME_FACTOR * ms;
    for (const id of living) {
      const name = names[id]!;
      files.write('running', { name, test, endsAt: Date.now() + 2 * this.#limitMs });
      [mutant.id, mutant.steps] = [id, 0];
      if (yield) continue;
      // What a failed run has left behind must not fail the next mutant. measure.ts counts this one, and starts again.
      if (this.#wasAsync && !(yield)) process.kill(process.pid, 'SIGKILL');
      failed.set(name, test);
      files.add('failed', name, test);
    }
    files.write('running', null);
    files.add('done', key);
  }
}
