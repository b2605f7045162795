// The log that all replicas share (see workload.txt), and what must hold for it.

import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { eventually } from './steps.ts';

interface Line
  extends Record<'level' | 'time' | 'pid' | 'due' | 'attempt' | 'token' | 'instances', number> {
  readonly what?: 'state' | 'run' | 'holds' | 'held' | 'lockFailed';
  readonly hostname: string;
  readonly problem: string | null;
  readonly msg?: string;
}

const PERIOD_MS = 2000;
/** `missed: 'run-all'` keeps this many due times. */
const MISSED_MAX = 100;
const ERROR_LEVEL = 50;

export class Journal {
  readonly #file: string;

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
      const names = await replicas();
      const lines = this.#lines();
      const states = names.map(name => {
        const isOwn = ({ hostname, pid }: Line) => hostname === name || `${pid}` === name;
        const state = lines.findLast(line => line.what === 'state' && isOwn(line));
        return state?.problem ?? state?.instances;
      });
      assert.deepEqual(states, Array(count).fill(count));
      const hasRun = lines.some(({ what, due }) => what === 'run' && due > since);
      return hasRun && lines.some(({ what, time }) => what === 'held' && time > since);
    });
  }

  /** Throws if a guarantee was broken, and returns the figures. */
  judge() {
    const lines = this.#lines();
    const errors = lines.filter(({ level }) => level >= ERROR_LEVEL).map(({ msg }) => msg);
    const isSplit = errors.some(text => text?.includes('split brain'));
    assert.ok(!isSplit, 'there is never a second cluster');
    return { ...judgeLock(lines), ...judgeRuns(lines), errors: [...new Set(errors)] };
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

/** No replica crashes in these scenarios, so each due time runs exactly once, and in order. */
function judgeRuns(all: readonly Line[]) {
  const runs = all.filter(({ what }) => what === 'run');
  for (const [i, run] of runs.slice(1).entries()) {
    const last = runs[i]!;
    const isOldestKept = run.due > last.due && run.time - run.due >= (MISSED_MAX - 1) * PERIOD_MS;
    const isNext = run.due === last.due + PERIOD_MS || isOldestKept;
    assert.ok(isNext, `lost or doubled: ${JSON.stringify([last, run])}`);
  }
  const latestRunMs = Math.max(...runs.map(({ time, due }) => time - due));
  return { runs: runs.length, latestRunMs };
}
