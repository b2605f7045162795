// A student's Raft as the Raft under test: its servers, their budgets, and the time between their events.

import { World } from '../../src/verify/sim/time/world.ts';
import { Votes } from '../../ui/engine/figure-2.ts';
import { type Activity, type Failure, RULE_OF, serverName } from '../cluster/failure.ts';
import type { Implementation, RaftPart, ServicePart, Surroundings } from '../cluster/server.ts';
import { InputError } from '../command/input-error.ts';
import type { Caller } from './calls.ts';
import type { Silence } from './heartbeats.ts';
import type { Incarnation, Service } from './incarnation.ts';
import type { Elections } from './monitor.ts';
import { StudentServer } from './server.ts';
import { BadValue } from './state.ts';
import type { Request, Step, Verdict } from './step.ts';
import type { StudentModule } from './student-module.ts';

/** For the whole cluster, in one virtual second. A correct Raft stays far below them. */
const BUDGETS = {
  messageStorm: { count: 10_000, bytes: 200_000_000 },
  timerStorm: { count: 50_000, bytes: Number.POSITIVE_INFINITY },
};

export interface Listener {
  /** Called before the student's code runs. */
  begins(server: number, activity: Activity, atMs: number, isInService: boolean): void;
  /** Called after the event, before it is checked. */
  ended(server: number, step: Step): void;
  printed(server: number, text: string, atMs: number): void;
}

/** A student's Raft, service or client, while one of its events runs. */
export interface Running {
  /** Called once the promises of the event have settled. */
  endEvent(): void;
  /** Reports an exception or an unhandled rejection of the student's code. */
  threw(error: unknown): void;
}

/** Lets time advance only when the microtask queue is empty, however long a student's chain of awaits is. */
class DrainingWorld extends World {
  readonly active = new Set<Running>();

  override async settle(): Promise<void> {
    if (this.active.size > 0) {
      // Node also reports unhandled rejections before it runs an immediate.
      await new Promise(resolve => setImmediate(resolve));
      for (const running of this.active) running.endEvent();
      this.active.clear();
    }
    await super.settle();
    // A scenario's client may have begun its next operation meanwhile.
    if (this.active.size > 0) await this.settle();
  }
}

export class Student implements Implementation<StudentServer> {
  readonly world = new DrainingWorld();
  readonly hasInternalEntries = false;
  readonly module: StudentModule;
  readonly elections: Elections;
  /** Parts 2A and 2B can be passed before `host.save()` is used. */
  readonly checksPersistence: boolean;
  /** Part 2A can be passed without `nextIndex` and `success`. */
  readonly checksReplication: boolean;
  /** Gets the servers' requests in place of the network. */
  intercept: ((caller: Caller, request: Request) => void) | null = null;
  /** Starts the service of part 3 on a server's Raft. */
  startService: ((id: number, raft: Incarnation) => Service) | null = null;
  readonly #listener: Listener;
  readonly #servers: StudentServer[] = [];
  readonly #spent = { messageStorm: newWindow(0), timerStorm: newWindow(0) };
  #current: Running | null = null;
  #refusal: InputError | null = null;
  /** The longest time for which a leader has not called a peer. The peer's election has usually deposed it since. */
  #silence: (Silence & { readonly server: number }) | null = null;

  constructor(
    module: StudentModule,
    servers: number,
    part: RaftPart | ServicePart,
    listener: Listener,
  ) {
    this.module = module;
    this.elections = { servers, votes: new Votes(), leaders: new Map() };
    this.checksPersistence = part !== '2A' && part !== '2B';
    this.checksReplication = part !== '2A';
    this.#listener = listener;
  }

  createServer(id: number, surroundings: Surroundings): StudentServer {
    return (this.#servers[id] = new StudentServer(id, this, surroundings));
  }

  check(): null {
    if (this.#refusal !== null) throw this.#refusal;
    return null;
  }

  explain(failure: Failure): Failure {
    if (failure.kind === 'needlessElection') return this.#silentLeader() ?? failure;
    if (RULE_OF[failure.kind] !== 'progress') return failure;
    const causes = this.#servers.map(({ incarnation }) => incarnation?.diagnose() ?? null);
    return causes.find(cause => cause !== null) ?? this.#silentLeader() ?? failure;
  }

  noteSilence(server: number, silence: Silence): void {
    if (silence.ms > (this.#silence?.ms ?? 0)) this.#silence = { ...silence, server };
  }

  #silentLeader(): Failure | null {
    if (this.#silence === null) return null;
    const { server, peer, ms } = this.#silence;
    return { kind: 'noHeartbeat', details: { peer: serverName(peer), ms }, server };
  }

  incarnationOf(id: number): Incarnation | null {
    return this.#servers[id]!.incarnation;
  }

  begin(running: Running, id: number, activity: Activity, isInService = false): void {
    this.#current = running;
    this.world.active.add(running);
    this.#listener.begins(id, activity, this.world.nowMs, isInService);
  }

  end(id: number, step: Step): void {
    this.#listener.ended(id, step);
  }

  print(id: number, text: string): void {
    this.#listener.printed(id, text, this.world.nowMs);
  }

  /** Attributes an unhandled rejection to the server that ran last. */
  rejected(error: unknown): void {
    this.#current?.threw(error);
  }

  /** Returns the failure for an exception. A file that the lab cannot run ends the run without one. */
  verdictOn(error: unknown, module: StudentModule): Verdict {
    if (error instanceof BadValue) return ['badValue', error.details];
    if (!(error instanceof InputError)) return ['threw', { error: module.describe(error) }];
    this.#refusal ??= error;
    this.world.halted = true;
    return null;
  }

  /** Counts a request or a timer, and returns a failure once there are too many. */
  spend(budget: keyof typeof BUDGETS, bytes: number): Verdict {
    const { nowMs } = this.world;
    if (nowMs >= this.#spent[budget].fromMs + 1000) this.#spent[budget] = newWindow(nowMs);
    const spent = this.#spent[budget];
    const limit = BUDGETS[budget];
    spent.count += 1;
    spent.bytes += bytes;
    if (spent.count < limit.count && spent.bytes < limit.bytes) return null;
    const timers = this.#servers.reduce(
      (sum, one) => sum + (one.incarnation?.pendingTimers ?? 0),
      0,
    );
    return [budget, { count: spent.count, timers, megabytes: Math.ceil(spent.bytes / 1e6) }];
  }
}

function newWindow(fromMs: number): { readonly fromMs: number; count: number; bytes: number } {
  return { fromMs, count: 0, bytes: 0 };
}
