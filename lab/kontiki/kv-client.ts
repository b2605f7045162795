// A client of the key/value service, which retries each operation until it is answered. Writes go through a
// production session, so a retry is applied once. Gets are linearizable reads. Calls cross the lab's network.

import type { Clock } from '../../src/core/base/clock.ts';
import { KontikiError } from '../../src/core/base/errors.ts';
import type { Driver } from '../../src/core/engine/driver/driver.ts';
import type { ProposalSink } from '../../src/core/engine/driver/driver-types.ts';
import { SessionClient, type SessionTarget } from '../../src/library/node/calls/session-client.ts';
import type { Process } from '../../src/verify/sim/time/process.ts';
import { SimClock } from '../../src/verify/sim/time/sim-clock.ts';
import type { ClientLink } from '../cluster/client-link.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { encodeKvCommand, type KvCommand, type KvMachine } from './kv-machine.ts';
import type { KontikiServer } from './server.ts';

/** A client notices a failed call after at most this long. */
const FAILURE_MS_MAX = 80;
const RETRY_MS = 40;
/** Longer than any scenario, so a client never gives up. */
const TIMEOUT_MS = 3_600_000;

/** Receives the outcome of a call, once. */
interface Reply {
  answer(result: unknown): void;
  fail(error: KontikiError): void;
}

/** The client does not notice the outcome of a duplicate. */
const IGNORED = { answer() {}, fail() {} };

type Request = (driver: Driver, reply: Reply, server: KontikiServer) => void;

export class KvClient {
  readonly #cluster: Cluster<KontikiServer>;
  readonly #process: Process;
  readonly #link: ClientLink;
  readonly #session: SessionClient<KvCommand, null>;
  #server: number;

  constructor(cluster: Cluster<KontikiServer>, process: Process, link: ClientLink) {
    this.#cluster = cluster;
    this.#process = process;
    this.#link = link;
    this.#server = cluster.random.pick(cluster.ids);
    const options = { timeoutMs: TIMEOUT_MS };
    this.#session = new SessionClient(this.#target(), this.#clock(), encodeKvCommand, options);
  }

  async write(command: KvCommand): Promise<null> {
    await this.#session.propose(command);
    return null;
  }

  async get(key: string): Promise<string> {
    let value = await this.#tryGet(key);
    while (value === null) {
      await new Promise<void>(resolve => this.#after(RETRY_MS, resolve));
      value = await this.#tryGet(key);
    }
    return value;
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
    const { world, servers, random } = this.#cluster;
    const id = this.#server;
    const server = servers[id]!;
    const fail = (error?: KontikiError): void => {
      this.#server = (id + 1) % servers.length;
      // A server that crashes sends no error.
      const seen = error === undefined || error.code === 'STOPPED' ? noAnswer() : error;
      this.#after(random.below(FAILURE_MS_MAX), () => reply.fail(seen));
    };
    const answer = (result: unknown): void => {
      const delayMs = this.#link.replyDelay(id);
      if (delayMs === null) fail();
      else this.#after(delayMs, () => reply.answer(result));
    };
    const deliver = (ms: number, back: Pick<Reply, 'answer'> & { fail: typeof fail }): void => {
      world.after(ms * 1000, 'client', null, () => {
        const { driver } = server;
        if (driver === null || !this.#link.reaches(id)) back.fail();
        else server.process.enter(() => request(driver, back, server));
      });
    };
    const delayMs = this.#link.requestDelay(() => deliver(0, IGNORED));
    if (delayMs === null) fail();
    else deliver(delayMs, { answer, fail });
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
