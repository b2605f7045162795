// The steps from which the scenarios of part 3 are written: clients of a key/value service on Kontiki.

import { HistoryRecorder } from '../../src/verify/check/history.ts';
import { checkLinearizable } from '../../src/verify/check/linearizability/wgl.ts';
import { appendModel } from '../../src/verify/check/models.ts';
import { Process } from '../../src/verify/sim/time/process.ts';
import { shortened } from '../cluster/applied-log.ts';
import { Cluster } from '../cluster/cluster.ts';
import { ScenarioFailed } from '../cluster/failure.ts';
import { Kontiki } from './kontiki.ts';
import { KvClient, type KvHistory } from './kv-client.ts';
import { KvMachine } from './kv-machine.ts';
import type { KontikiServer, KontikiSettings } from './server.ts';

/** Above the ids of all nodes. */
const FIRST_CLIENT = 100;
const CLIENT_MS_MAX = 150_000;
const CHECKER_STEPS_MAX = 5_000_000;

export interface Task {
  isDone: boolean;
}

export class ServiceLab extends Cluster<KontikiServer> {
  readonly #history: KvHistory = new HistoryRecorder();
  #clients = 0;

  constructor(settings: KontikiSettings) {
    const limits = { requestTimeoutMs: 1000, ...settings.limits };
    // A new leader serves reads only after it has committed an entry of its own term.
    const all = { noop: true, ...settings, limits };
    super(all, new Kontiki(all, process => new KvMachine(process)));
  }

  /** Starts a new client, which runs while time passes. */
  spawn(script: (client: KvClient) => Promise<void>, near: number | null = null): Task {
    const process = new Process(this.world, FIRST_CLIENT + this.#clients++, 0);
    const client = new KvClient(this, process, this.#history);
    const task = { isDone: false };
    client.near = near;
    process.stir();
    void script(client)
      .catch((error: unknown) => {
        if (error instanceof ScenarioFailed) this.report(error.failure);
        else this.report({ kind: 'threw', details: { error: String(error) } });
      })
      .then(() => {
        task.isDone = true;
        this.world.activity += 1;
      });
    return task;
  }

  async join(tasks: readonly Task[], ms = CLIENT_MS_MAX): Promise<void> {
    await this.until(ms, () => tasks.every(({ isDone }) => isDone));
  }

  /** Runs a new client to its end. */
  async run(script: (client: KvClient) => Promise<void>, near?: number): Promise<void> {
    await this.join([this.spawn(script, near)]);
  }

  async expectValue(client: KvClient, key: string, expected: string): Promise<void> {
    this.expectEqual(key, await client.get(key), expected);
  }

  /** Fails with the two values from their first difference on. */
  expectEqual(key: string, found: string, expected: string): void {
    if (found === expected) return;
    let at = 0;
    while (found[at] === expected[at]) at += 1;
    const value = shortened(found.slice(at));
    const wanted = shortened(expected.slice(at));
    this.fail('wrongValue', { key, at, value, expected: wanted });
  }

  /** A history that the checker cannot decide fails too. */
  expectLinearizable(): void {
    const options = { stepsMax: CHECKER_STEPS_MAX };
    const { verdict } = checkLinearizable(this.#history.history(), appendModel(), options);
    if (verdict !== 'legal') this.fail('notLinearizable', { verdict });
  }
}
