// The model test. Each round gives one node a few transactions at once, with faults between their statements. The
// callers' results, the reads and all replicas must agree with a plain SQLite that runs the transactions in turn.

import { inspect } from 'node:util';
import { expect } from 'vitest';
import type { KontikiError } from '../../../../src/core/base/errors.ts';
import type { SqlClient } from '../../../../src/library/sqlite/index.ts';
import { Prng } from '../../../../src/verify/sim/time/prng.ts';
import { errorTextOf, isChange, type Outcome, PlainDatabase, THROWN } from './plain.ts';
import { type Program, Programs, SCHEMA, type Statement, type Step } from './programs.ts';
import { drawFault, type Fault, IDS, Replicas } from './replicas.ts';

const ROUNDS = 20;
const ROUND_MS_MAX = 120_000;
/** The codes with which a crash or a takeover may end a transaction that has changed nothing. */
const OF_FAULTS = ['LOCK_LOST', 'STOPPED', 'TIMEOUT'];

export async function runModel(seed: number): Promise<void> {
  const random = new Prng(seed, 'faults');
  const programs = new Programs(new Prng(seed, 'programs'));
  const model = new PlainDatabase();
  await using replicas = new Replicas(random);
  await replicas.cluster.leader();
  await replicas.cluster.run(replicas.db(1).exec(SCHEMA));
  let state = model.state();
  for (let number = 1; number <= ROUNDS; number++) {
    const round = new Round(replicas, random);
    const drawn = Array.from({ length: random.between(1, 4) }, () => programs.next());
    await replicas.catchUp();
    const outcomes = await round.run(drawn);
    const where = `round ${number} on node ${round.holder}, with [${round.faults}]: ${inspect(drawn, { depth: 9, breakLength: 160 })}`;
    const states = [state];
    for (const [i, actual] of outcomes.entries()) {
      if (round.mayLoseTransactions && OF_FAULTS.includes(actual.end)) continue;
      expect(actual, `transaction ${i} of ${where}`).toEqual(model.run(drawn[i]!, actual));
      if (actual.end === 'committed') state = model.state();
      states.push(state);
    }
    for (const read of replicas.reads.splice(0))
      expect(
        states.map(one => one.slice(0, read.length)),
        `a read in ${where}`,
      ).toContainEqual(read);
    await replicas.catchUp();
    // These reads commit, so most nodes are left to begin the next round within a transaction of SQLite.
    for (const id of IDS.filter(() => number === ROUNDS || random.chance(0.3))) {
      expect(replicas.state(id), `node ${id} after ${where}`).toEqual(state);
      expect(await replicas.integrityOf(id), `node ${id} after ${where}`).toBe('ok');
    }
  }
}

class Round {
  readonly holder: number;
  readonly faults: Fault[] = [];
  mayLoseTransactions = false;
  readonly #replicas: Replicas;
  readonly #random: Prng;
  readonly #faultChance: number;
  /** The callbacks that wait for a fault. */
  readonly #paused: (() => void)[] = [];

  constructor(replicas: Replicas, random: Prng) {
    this.#replicas = replicas;
    this.#random = random;
    this.holder = random.pick(IDS);
    this.#faultChance = random.pick([0, 0.1, 0.4]);
  }

  async run(programs: readonly Program[]): Promise<Outcome[]> {
    const { cluster } = this.#replicas;
    const db = this.#replicas.db(this.holder);
    const outcomes = programs.map(program => this.#start(db, program));
    const isOver = () => outcomes.every(({ end }) => end !== '');
    // A script that loses the lock runs again, and so out of turn.
    const hasScript = programs.some(({ form }) => form === 'script');
    const deadline = cluster.now.getTime() + ROUND_MS_MAX;
    for (let stepMs = 0; !isOver(); stepMs = Math.min(200, stepMs + 2)) {
      expect(cluster.now.getTime(), 'the round ends').toBeLessThan(deadline);
      await cluster.tick(stepMs);
      const resume = this.#paused.shift();
      if (resume === undefined) continue;
      const fault = drawFault(this.#random);
      const isHarsh = fault === 'crash' || fault === 'move the lock';
      if (!this.mayLoseTransactions && !(isHarsh && hasScript)) {
        this.mayLoseTransactions = isHarsh;
        this.faults.push(fault);
        await this.#replicas.inject(fault, this.holder);
      }
      resume();
      stepMs = -2;
    }
    return outcomes;
  }

  #start(db: SqlClient, { form, steps, end, hasHold }: Program): Outcome {
    const outcome: Outcome = { seen: [], end: '' };
    const abort = new AbortController();
    const callback = async (tx: SqlClient) => {
      await this.#steps(tx, steps, outcome.seen);
      if (end === 'throw') throw new Error(THROWN);
      if (end === 'abort') abort.abort();
      if (end !== 'return') await new Promise(() => {});
    };
    const call =
      form === 'script'
        ? db.exec(steps.map(step => (step as Statement).sql).join(';\n'))
        : db.transaction(callback, { signal: abort.signal, ...(hasHold && { holdMs: 6000 }) });
    const endOf = (error: KontikiError) =>
      error.outcome === 'not-applied' && error.code !== 'INVALID_OPTION'
        ? error.code
        : errorTextOf(error);
    void call.then(() => 'committed', endOf).then(text => Object.assign(outcome, { end: text }));
    return outcome;
  }

  async #steps(tx: SqlClient, steps: readonly Step[], seen: unknown[]): Promise<void> {
    for (const step of steps) {
      if ('steps' in step) {
        const nested = tx.transaction(async inner => {
          await this.#steps(inner, step.steps, seen);
          if (step.end === 'return') return 'released';
          const branch = step.end === 'branch' && keepWriting(this.#random.pick([tx, inner]));
          return Promise.all([branch, Promise.reject(new Error(THROWN))]);
        });
        seen.push(await nested.catch(errorTextOf));
        if (step.end === 'branch') await tx.run('INSERT INTO notes (body) VALUES (0)');
      } else {
        const { sql, values = [] } = step;
        if (step.isUnawaited) void tx.run(sql, ...values);
        else if (!isChange(sql)) seen.push(await tx.values(sql, ...values).catch(errorTextOf));
        else seen.push(await tx.run(sql, ...values).then(({ changes }) => changes, errorTextOf));
      }
      if (this.#random.chance(this.#faultChance))
        await new Promise<void>(resume => this.#paused.push(resume));
    }
  }
}

async function keepWriting(client: SqlClient): Promise<void> {
  for (let i = 0; i < 8; i++) await client.run(`INSERT INTO picks VALUES ('rolled back')`);
}
