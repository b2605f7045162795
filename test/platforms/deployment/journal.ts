// The log that all replicas share (see workload.txt), and what must hold for it.

import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { eventually } from './steps.ts';

interface Line
  extends Record<'level' | 'time' | 'pid' | 'due' | 'attempt' | 'token' | 'instances', number> {
  readonly what?: 'state' | 'run' | 'holds' | 'held' | 'lockFailed' | 'wrote';
  readonly key: string;
  readonly isLeader: boolean;
  readonly hostname: string;
  readonly problem: string | null;
  readonly msg?: string;
}

/** A fault may repeat the run in progress, as a later attempt. It never undoes a write. */
interface Fault {
  /** The times of the log lines that it may affect. */
  readonly from: number;
  readonly to: number;
}

/** For a run whose end was not yet recorded. */
const BEFORE_FAULT_MS = 5000;
/** For answers that were in flight. Less than the lease, so it excuses nothing that a successor did. */
const AFTER_FAULT_MS = 5000;
const PERIOD_MS = 2000;
/** `missed: 'run-all'` keeps this many due times. */
const MISSED_MAX = 100;
const ERROR_LEVEL = 50;

export class Journal {
  readonly #file: string;
  readonly #faults: Fault[] = [];
  #writes = 0;

  constructor(checkpointDirectory: string) {
    this.#file = join(checkpointDirectory, 'journal');
  }

  /**
   * Resolves once the replicas are in one cluster without others, take the lock, and have caught up with the job.
   * @param replicas Lists the host names of containers, or the ids of processes.
   */
  async settled(count: number, replicas: () => Promise<string[]>): Promise<void> {
    const since = Date.now();
    await eventually(`${count} replicas work in one cluster`, async () => {
      assert.deepEqual(this.states(await replicas()), Array(count).fill(count));
      return this.#hasWorked(since);
    });
  }

  /** Resolves after a new run, a turn with the lock, and a write, which must be that of `writer` if one is named. */
  async works(writer?: string): Promise<void> {
    const since = Date.now();
    await eventually(`${writer ?? 'the service'} works`, () => this.#hasWorked(since, writer));
  }

  /** For each replica its problem or, if it has none, the size of its cluster. */
  states(names: readonly string[]): (string | number | undefined)[] {
    return this.#lastStates(names).map(state => state?.problem ?? state?.instances);
  }

  leader(names: readonly string[]): Promise<string> {
    return eventually(
      'a replica leads',
      () => this.#lastStates(names).find(state => state?.isLeader)?.hostname,
    );
  }

  async fault(inject: () => Promise<unknown>): Promise<void> {
    const from = Date.now() - BEFORE_FAULT_MS;
    await inject();
    this.#faults.push({ from, to: Date.now() + AFTER_FAULT_MS });
  }

  /** Throws if an acknowledged write is not among the stored keys. */
  async checkWrites(storedKeys: () => Promise<string[]>): Promise<void> {
    const writes = this.#lines().filter(({ what }) => what === 'wrote');
    const stored = new Set(await storedKeys());
    const lost = writes.filter(({ key }) => !stored.has(key));
    assert.equal(lost.length, 0, `${lost.length} lost writes: ${JSON.stringify(lost.slice(0, 5))}`);
    this.#writes = writes.length;
  }

  /** Throws if a guarantee was broken, and returns the figures. */
  judge() {
    const lines = this.#lines();
    const errors = lines.filter(({ level }) => level >= ERROR_LEVEL).map(({ msg }) => msg);
    const isSplit = errors.some(text => text?.includes('split brain'));
    assert.ok(!isSplit, 'there is never a second cluster');
    return {
      ...judgeLock(lines),
      ...judgeRuns(lines, this.#faults),
      writes: this.#writes,
      errors: [...new Set(errors)],
    };
  }

  #hasWorked(since: number, writer?: string): boolean {
    const lines = this.#lines().filter(({ time }) => time > since);
    return (
      lines.some(({ what, due }) => what === 'run' && due > since) &&
      lines.some(({ what }) => what === 'held') &&
      lines.some(({ what, hostname }) => what === 'wrote' && hostname === (writer ?? hostname))
    );
  }

  #lastStates(names: readonly string[]): (Line | undefined)[] {
    const states = this.#lines().filter(({ what }) => what === 'state');
    return names.map(name =>
      states.findLast(({ hostname, pid }) => hostname === name || `${pid}` === name),
    );
  }

  #lines(): Line[] {
    if (!existsSync(this.#file)) return [];
    const whole = readFileSync(this.#file, 'utf8').split('\n').slice(0, -1);
    return whole.map(text => JSON.parse(text));
  }
}

/** A holder that writes after its successor was a second holder. */
function judgeLock(all: readonly Line[]) {
  const lines = all.filter(({ what }) => what === 'holds' || what === 'held');
  for (const [i, line] of lines.slice(1).entries()) {
    const last = lines[i]!;
    const isInTurn = line.what === 'holds' ? line.token > last.token : line.token === last.token;
    assert.ok(isInTurn, `two holders: ${JSON.stringify([last, line])}`);
  }
  return { lockHolds: lines.filter(({ what }) => what === 'holds').length };
}

function isAffected({ time }: Line, faults: readonly Fault[]): boolean {
  return faults.some(fault => fault.from <= time && time <= fault.to);
}

/** Each due time runs once and in order, except for the repeats that a fault allows. */
function judgeRuns(all: readonly Line[], faults: readonly Fault[]) {
  const attempts = all.filter(({ what }) => what === 'run');
  const latest = new Map<number, Line>();
  const runs: Line[] = [];
  for (const run of attempts) {
    const earlier = latest.get(run.due);
    latest.set(run.due, run);
    if (earlier === undefined) {
      runs.push(run);
      continue;
    }
    const isRetry = run.attempt > earlier.attempt && isAffected(earlier, faults);
    assert.ok(isRetry, `doubled: ${JSON.stringify([earlier, run])}`);
  }
  for (const [i, run] of runs.slice(1).entries()) {
    const last = runs[i]!;
    const isOldestKept = run.due > last.due && run.time - run.due >= (MISSED_MAX - 1) * PERIOD_MS;
    const isNext = run.due === last.due + PERIOD_MS || isOldestKept;
    assert.ok(isNext, `lost or out of order: ${JSON.stringify([last, run])}`);
  }
  const latestRunMs = Math.max(...runs.map(({ time, due }) => time - due));
  return { runs: runs.length, repeatedRuns: attempts.length - runs.length, latestRunMs };
}
