// What the instances of service.mjs have written, and what must hold for it.

import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { pause } from '../../support/process-wait.ts';

interface Line
  extends Record<
    | 'pid'
    | 'at'
    | 'token'
    | 'due'
    | 'attempt'
    | 'count'
    | 'ms'
    | 'instances'
    | 'voters'
    | 'cluster',
    number
  > {
  readonly what: 'state' | 'holds' | 'held' | 'run' | 'call' | 'alarm';
  readonly problem: string | null;
  readonly votes: boolean;
}

const WAIT_MS_MAX = 90_000;

export class Journal {
  readonly #file: string;

  constructor(folder: string) {
    this.#file = `${folder}/journal`;
    writeFileSync(this.#file, '');
  }

  states(): Map<number, Line> {
    return new Map(this.#lines('state').map(line => [line.pid, line]));
  }

  /** Resolves once these processes, and no others, are ready in one cluster with its votes in place. */
  async settled(pids: readonly number[]): Promise<void> {
    const since = Date.now();
    const voters = pids.length >= 5 ? 5 : 3;
    const isInPlace = (state: Line | undefined) =>
      state?.problem === null &&
      state.at >= since &&
      state.instances === pids.length &&
      state.voters === voters;
    await this.#until(pids, isInPlace);
  }

  ready(pid: number): Promise<void> {
    return this.#until([pid], state => state?.problem === null);
  }

  /** Waits for the next due time, throws what is wrong, and gives the figures. */
  async judge(pid: number) {
    const now = Date.now();
    await this.#until([pid], () => this.#lines('run').some(({ due }) => due > now));
    assert.deepEqual(this.#lines('alarm'), []);
    const clusters = new Set(
      this.#lines('state')
        .map(({ cluster }) => cluster)
        .filter(Boolean),
    );
    assert.equal(clusters.size, 1, 'one cluster from the start to the end');
    return {
      processes: this.states().size,
      ...this.#judgeLock(),
      ...this.#judgeRuns(),
      ...this.#judgeCalls(),
    };
  }

  /** A holder that writes after its successor was a second holder. */
  #judgeLock() {
    const lines = this.#lines('holds', 'held');
    const tokens = lines.map(({ token }) => token);
    const turns = lines.filter(({ what }) => what === 'holds').length;
    assert.ok(turns > 0);
    assert.deepEqual(
      tokens,
      tokens.toSorted((a, b) => a - b),
      'one holder at a time',
    );
    assert.equal(new Set(tokens).size, turns, 'no token is given twice');
    return { turns };
  }

  #judgeRuns() {
    const runs = this.#lines('run');
    for (const [i, run] of runs.slice(1).entries()) {
      const { due, attempt } = runs[i]!;
      const isNext = run.due === due + 1000 || (run.due === due && run.attempt > attempt);
      assert.ok(isNext, `${JSON.stringify(run)} follows ${JSON.stringify(runs[i])}`);
    }
    return { runs: runs.length, runAgain: runs.length - new Set(runs.map(({ due }) => due)).size };
  }

  #judgeCalls() {
    const calls = this.#lines('call');
    assert.ok(calls.length > 0);
    assert.equal(new Set(calls.map(({ count }) => count)).size, calls.length, 'no write is lost');
    return { calls: calls.length, longestCallMs: Math.max(...calls.map(({ ms }) => ms)) };
  }

  async #until(pids: readonly number[], isSo: (state: Line | undefined) => boolean): Promise<void> {
    for (const end = Date.now() + WAIT_MS_MAX; ; await pause(200)) {
      const all = this.states();
      const states = pids.map(pid => all.get(pid));
      if (states.every(isSo)) return;
      assert.ok(Date.now() < end, `the instances do not settle: ${JSON.stringify(states)}`);
    }
  }

  #lines(...kinds: Line['what'][]): Line[] {
    const whole = readFileSync(this.#file, 'utf8').split('\n').slice(0, -1);
    return whole.map((text): Line => JSON.parse(text)).filter(({ what }) => kinds.includes(what));
  }
}
