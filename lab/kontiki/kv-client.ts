// A client of the key/value service, which retries each operation until it is answered. Writes go through a
// production session, so a retry is applied once. Gets are linearizable reads. Calls cross the lab's network.

import type { Clock } from '../../src/core/base/clock.ts';
import { KontikiError } from '../../src/core/base/errors.ts';
import type { Driver } from '../../src/core/replica/driver/driver.ts';
import type { ProposalSink } from '../../src/core/replica/driver/driver-types.ts';
import { SessionClient, type SessionTarget } from '../../src/library/node/calls/session-client.ts';
import type { HistoryRecorder } from '../../src/verify/check/history.ts';
import type { AppendInput, AppendOutput } from '../../src/verify/check/models.ts';
import type { Process } from '../../src/verify/sim/time/process.ts';
import { SimClock } from '../../src/verify/sim/time/sim-clock.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { encodeKvCommand, type KvCommand, type KvMachine } from './kv-machine.ts';
import type { KontikiServer } from './server.ts';

/** A client notices a failed call after at most this long. */
const FAILURE_MS_MAX = 80;
const RETRY_MS = 40;
/** Longer than any scenario, so a client never gives up. */
const TIMEOUT_MS = 3_600_000;

export type KvHistory = HistoryRecorder<AppendInput, AppendOutput>;

/** Receives the outcome of a call, once. */
interface Reply {
  answer(result: unknown): void;
  fail(error: KontikiError): void;
}

type Request = (driver: Driver, reply: Reply, server: KontikiServer) => void;

export class KvClient {
  /** The client is on this server's side of a partition. With null it reaches all servers. */
  near: number | null = null;
  readonly #cluster: Cluster<KontikiServer>;
  readonly #process: Process;
  readonly #history: KvHistory;
  readonly #session: SessionClient<KvCommand, null>;
  #server: number;

  constructor(cluster: Cluster<KontikiServer>, process: Process, history: KvHistory) {
    this.#cluster = cluster;
    this.#process = process;
    this.#history = history;
    this.#server = cluster.random.pick(cluster.ids);
    const options = { timeoutMs: TIMEOUT_MS };
    this.#session = new SessionClient(this.#target(), this.#clock(), encodeKvCommand, options);
  }

  put(key: string, value: string): Promise<void> {
    return this.#write(['put', key, value]);
  }

  append(key: string, value: string): Promise<void> {
    return this.#write(['append', key, value]);
  }

  async get(key: string): Promise<string> {
    const call = this.#history.call(this.#process.node, { kind: 'get', key });
    let value = await this.#tryGet(key);
    while (value === null) {
      await this.sleep(RETRY_MS);
      value = await this.#tryGet(key);
    }
    this.#history.ok(call, value);
    return value;
  }

  sleep(ms: number): Promise<void> {
    return new Promise(resolve => this.#after(ms, resolve));
  }

  async #write(command: KvCommand): Promise<void> {
    const [kind, key, value] = command;
    const call = this.#history.call(this.#process.node, { kind, key, value });
    await this.#session.propose(command);
    this.#history.ok(call, null);
  }

  #tryGet(key: string): Promise<string | null> {
    return new Promise(resolve => {
      const reply: Reply = { answer: value => resolve(value as string), fail: () => resolve(null) };
      this.#call(reply, (driver, { answer, fail }, server) => {
        const machine = server.machine as KvMachine;
        driver.read({ ready: () => answer(machine.get(key)), failed: fail });
      });
    });
  }

  #target(): SessionTarget {
    const write = (
      sink: ProposalSink,
      send: (driver: Driver, sink: ProposalSink) => void,
    ): void => {
      const reply: Reply = { answer: r => sink.applied(r, 0, 0), fail: e => sink.failed(e) };
      this.#call(reply, (driver, { answer, fail }) => {
        send(driver, { applied: answer, failed: fail });
      });
    };
    return {
      openSession: sink => write(sink, (driver, back) => driver.openSession(back)),
      closeSession: (id, sink) => write(sink, (driver, back) => driver.closeSession(id, back)),
      proposeInSession: (id, sequence, data, sink) =>
        write(sink, (driver, back) => driver.proposeInSession(id, sequence, data, back)),
    };
  }

  /** Makes one call. After a failure, the next call goes to the next server. */
  #call(reply: Reply, request: Request): void {
    const { network, world, servers, random } = this.#cluster;
    const id = this.#server;
    const server = servers[id]!;
    const isReachable = (): boolean => this.near === null || network.reaches(this.near, id);
    const fail = (error?: KontikiError): void => {
      this.#server = (id + 1) % servers.length;
      // A server that crashes sends no error.
      const seen = error === undefined || error.code === 'STOPPED' ? noAnswer() : error;
      this.#after(random.below(FAILURE_MS_MAX), () => reply.fail(seen));
    };
    const answer = (result: unknown): void => {
      const delayMs = network.drawDelay(false);
      if (delayMs === null || !isReachable()) fail();
      else this.#after(delayMs, () => reply.answer(result));
    };
    const delayMs = network.drawDelay(true);
    if (delayMs === null) return fail();
    world.after(delayMs * 1000, 'client', null, () => {
      const { driver } = server;
      if (driver === null || !isReachable()) fail();
      else server.process.enter(() => request(driver, { answer, fail }, server));
    });
  }

  #after(ms: number, run: () => void): void {
    this.#cluster.world.after(ms * 1000, 'client', this.#process, () => this.#wake(run));
  }

  /** Runs code that resolves promises. Their continuations run before time advances. */
  #wake(run: () => void): void {
    this.#process.stir();
    run();
  }

  #clock(): Clock {
    const clock = new SimClock(this.#process, 0);
    return {
      now: () => clock.now(),
      after: (ms, fire) => clock.after(ms, () => this.#wake(fire)),
      endOfTurn: run => clock.endOfTurn(run),
    };
  }
}

function noAnswer(): KontikiError {
  return new KontikiError('TIMEOUT', 'unknown', 'the call got no answer.');
}
