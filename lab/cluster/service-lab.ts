// The steps from which the scenarios of part 3 are written: clients of a key/value service, Kontiki's or a student's.

import type { AppendInput, AppendOutput } from '../../src/verify/check/models.ts';
import { Process } from '../../src/verify/sim/time/process.ts';
import { ClientLink } from './client-link.ts';
import { type Failure, FIRST_CLIENT, ScenarioFailed } from './failure.ts';
import { type ClientOperation, type Contradiction, callText, History, quoted } from './history.ts';
import { RaftLab } from './raft-lab.ts';
import type { Server } from './server.ts';

const OPERATION_MS_MAX = 15_000;

/** Carries out an operation with the client under test. */
export type Perform = (operation: ClientOperation) => Promise<AppendOutput>;

/** A client as a scenario uses it. Its operations are recorded and checked. */
export interface Client {
  readonly process: Process;
  readonly link: ClientLink;
  /** The operation that has not returned yet. */
  pending: ClientOperation | null;
  get(key: string): Promise<string>;
  put(key: string, value: string): Promise<unknown>;
  append(key: string, value: string): Promise<unknown>;
  sleep(ms: number): Promise<void>;
}

export type Script = (client: Client) => Promise<unknown>;

export interface Task {
  readonly client: Client;
  isDone: boolean;
}

export abstract class ServiceLab<S extends Server = Server> extends RaftLab<S> {
  protected readonly history = new History();
  #clients = 0;

  /** Returns the approximate bytes in each part of a running server's service. */
  abstract memoryOf(id: number): ReadonlyMap<string, number>;

  /** Lets the requests that wait at a server outlast their timeouts, until the returned function is called. */
  abstract holdTimeouts(server: number, clients: readonly Client[]): () => void;

  protected abstract createClient(process: Process, link: ClientLink): Perform;

  /** Returns a new client, which is on the side of the server `near` in a partition. */
  connect(near: number | null = null): Client {
    const process = new Process(this.world, FIRST_CLIENT + this.#clients++, 0);
    const link = new ClientLink(this.network, near);
    const perform = this.createClient(process, link);
    const client: Client = {
      process,
      link,
      pending: null,
      get: key => this.#operate(client, perform, { kind: 'get', key }) as Promise<string>,
      put: (key, value) => this.#operate(client, perform, { kind: 'put', key, value }),
      append: (key, value) => this.#operate(client, perform, { kind: 'append', key, value }),
      sleep: ms =>
        new Promise(resolve => {
          this.world.after(ms * 1000, 'client', process, () => {
            process.stir();
            resolve();
          });
        }),
    };
    return client;
  }

  /** Starts a script, which runs while time passes. */
  spawn(script: Script, client = this.connect()): Task {
    const task = { client, isDone: false };
    client.process.stir();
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

  /** Waits for the end of the scripts. Fails if one operation takes `ms` from now on, so the clients need a majority. */
  async join(tasks: readonly Task[], ms = this.allowed(OPERATION_MS_MAX)): Promise<void> {
    const fromMs = this.nowMs;
    const isOverdue = (operation: ClientOperation | null): operation is ClientOperation =>
      operation !== null && this.nowMs >= Math.max(fromMs, operation.calledMs) + ms;
    while (!(await this.within(500, () => tasks.every(({ isDone }) => isDone)))) {
      const stuck = tasks.map(({ client }) => client.pending).find(isOverdue);
      if (stuck !== undefined) this.failWith(this.stuck(stuck, ms));
    }
  }

  /** Runs a script to its end. */
  async run(script: Script, client?: Client): Promise<void> {
    await this.join([this.spawn(script, client)]);
  }

  protected stuck(operation: ClientOperation, ms: number): Failure {
    const details = { operation: callText(operation), ms };
    return { kind: 'operationStuck', details, server: operation.process };
  }

  protected contradicted(contradiction: Contradiction): Failure {
    const { get, foreign, repeated, missing, equalWrites } = contradiction;
    const operations = this.history.shown(contradiction);
    const failure = (kind: Failure['kind'], details = {}): Failure => ({
      kind,
      details: { get: callText(get), ...details },
      server: get.process,
      operations,
    });
    if (foreign !== undefined) return failure('valueNotWritten', { value: quoted(foreign) });
    if (repeated !== undefined) return failure('writeRepeated', { write: callText(repeated) });
    if (missing !== undefined && equalWrites > 1)
      return failure('equalWriteMissing', { write: callText(missing), count: equalWrites });
    if (missing !== undefined) return failure('writeMissing', { write: callText(missing) });
    return failure('notLinearizable');
  }

  async #operate(client: Client, perform: Perform, input: AppendInput): Promise<AppendOutput> {
    const operation = this.history.call(client.process.node, input, this.nowMs);
    client.pending = operation;
    const output = await perform(operation);
    client.pending = null;
    const verdict = this.history.returned(operation, output, this.nowMs);
    if (verdict === 'undecided') this.fail('historyUndecided', { key: input.key });
    if (verdict === 'illegal')
      this.failWith(this.contradicted(this.history.contradiction(operation)));
    return output;
  }
}
