// A student's Raft as the Raft under test: its servers, their budgets, and the time between their events.

import { World } from '../../src/verify/sim/time/world.ts';
import { Votes } from '../../ui/engine/figure-2.ts';
import { type Activity, type Failure, RULE_OF, serverName } from '../cluster/failure.ts';
import type { Implementation, RaftPart, Surroundings } from '../cluster/server.ts';
import type { InputError } from '../command/input-error.ts';
import type { Caller } from './calls.ts';
import type { Silence } from './heartbeats.ts';
import type { Incarnation } from './incarnation.ts';
import type { Elections } from './monitor.ts';
import { StudentServer } from './server.ts';
import type { Request, Step, Verdict } from './step.ts';
import type { StudentModule } from './student-module.ts';

/** For the whole cluster, in one virtual second. A correct Raft stays far below them. */
const BUDGETS = {
  messageStorm: { count: 10_000, bytes: 200_000_000 },
  timerStorm: { count: 50_000, bytes: Number.POSITIVE_INFINITY },
};

export interface Listener {
  /** Called before the student's code runs. */
  begins(server: number, activity: Activity, atMs: number): void;
  /** Called after the event, before it is checked. */
  ended(server: number, step: Step): void;
  printed(server: number, text: string, atMs: number): void;
}

/** Lets time advance only when the microtask queue is empty, however long a student's chain of awaits is. */
class DrainingWorld extends World {
  readonly active = new Set<Incarnation>();

  override async settle(): Promise<void> {
    if (this.active.size > 0) {
      // Node also reports unhandled rejections before it runs an immediate.
      await new Promise(resolve => setImmediate(resolve));
      for (const incarnation of this.active) incarnation.endEvent();
      this.active.clear();
    }
    await super.settle();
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
  readonly #listener: Listener;
  readonly #servers: StudentServer[] = [];
  readonly #spent = { messageStorm: newWindow(0), timerStorm: newWindow(0) };
  #current: Incarnation | null = null;
  #refusal: InputError | null = null;
  /** The longest time for which a leader has not called a peer. The peer's election has usually deposed it since. */
  #silence: (Silence & { readonly server: number }) | null = null;

  constructor(module: StudentModule, servers: number, part: RaftPart, listener: Listener) {
    this.module = module;
    this.elections = { servers, votes: new Votes(), leaders: new Map() };
    this.checksPersistence = part === '2C' || part === '2D';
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

  begin(incarnation: Incarnation, id: number, activity: Activity): void {
    this.#current = incarnation;
    this.world.active.add(incarnation);
    this.#listener.begins(id, activity, this.world.nowMs);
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

  /** Ends the run, because the student's file is no Raft that the lab can run. */
  refuse(error: InputError): void {
    this.#refusal ??= error;
    this.world.halted = true;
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
