// The clients of simulated servers. Operation n starts at a fixed time and draws from its own random stream, so leaving
// out other operations changes it as little as possible.

import { type Endpoint, SimConnection } from '../../host/calls/connection.ts';
import type { Judge } from '../../oracles/judge.ts';
import { Prng } from '../../time/prng.ts';
import { Process } from '../../time/process.ts';
import type { World } from '../../time/world.ts';
import type { Plan } from '../../types.ts';
import type { ClientCounts } from '../../workloads/clients.ts';
import { Caller, type Context } from './caller.ts';
import { Keyring } from './keyring.ts';
import { Models } from './model/models.ts';
import { runOperation } from './operations/mix.ts';

export interface ServerWorkloadParts {
  readonly world: World;
  readonly judge: Judge;
  readonly seed: number;
  readonly plan: Plan;
  /** The numbers of the operations to call; null: all. */
  readonly only: ReadonlySet<number> | null;
  readonly rootPassword: string;
  endpoints(): Endpoint[];
}

/** So many operations start within a few milliseconds, because a low rate alone would seldom make calls overlap. */
const BURST = 4;
const BURST_US = 8000;
/** A connection without a new call for this long holds no memory at its server. */
const IDLE_MS = 60_000;

export class ServerWorkload {
  /** Counts unary calls, of which an operation may make several. */
  readonly counts: ClientCounts = { operations: 0, acknowledged: 0, failed: 0, unknown: 0 };
  readonly called: number[] = [];
  readonly #parts: ServerWorkloadParts;
  readonly #context: Context;
  readonly #process: Process;
  readonly #keyrings = new Map<string, Keyring>();
  readonly #connections = new WeakMap<Endpoint, SimConnection>();
  #next = 1;

  constructor(parts: ServerWorkloadParts) {
    const { world, judge, rootPassword } = parts;
    this.#parts = parts;
    this.#process = new Process(world, 0, 0);
    this.#process.requests = 1;
    this.#context = {
      ...parts,
      models: new Models(judge),
      counts: this.counts,
      passwords: [rootPassword],
      finalChecks: [],
      keyringOf: deployment => this.#keyringOf(deployment),
      connect: (endpoint, random) => this.#connect(endpoint, random),
      sleep: ms => new Promise(resolve => world.after(1000 * ms, 'client', this.#process, resolve)),
    };
  }

  /** Call this as soon as a server has opened its data. */
  observe(endpoint: Endpoint): void {
    this.#context.models.observe(endpoint);
  }

  /** Ends the comparison of a cluster and its copies with their models. Callers without valid credentials must still be refused. */
  excuse(cluster: number): void {
    this.#context.models.excuse(cluster);
  }

  start(): void {
    const { world, plan, seed, only } = this.#parts;
    if (plan.operationsPerSecond <= 0) return;
    for (let i = 0; i < BURST; i++) {
      const number = this.#next++;
      if (only?.has(number) === false) continue;
      const random = Prng.stream(seed, 'operation', number);
      world.after(random.below(BURST_US), 'client', this.#process, () =>
        this.#call(number, random),
      );
    }
    world.after((BURST * 1e6) / plan.operationsPerSecond, 'client', null, () => this.start());
  }

  finish(): void {
    for (const check of this.#context.finalChecks.splice(0)) check();
  }

  #call(number: number, random: Prng): void {
    const endpoint = random.pick(this.#parts.endpoints());
    if (endpoint === undefined) return;
    this.called.push(number);
    runOperation(new Caller(this.#context, number, random, endpoint)).catch((error: Error) =>
      this.#parts.judge.fail('A-53', endpoint.process.node, `operation ${number}: ${error.stack}`),
    );
  }

  #keyringOf(deployment: string): Keyring {
    const keyring = this.#keyrings.get(deployment) ?? new Keyring(this.#context.passwords);
    this.#keyrings.set(deployment, keyring);
    return keyring;
  }

  /** All users share a connection, as behind a proxy. Now and then it is replaced. */
  #connect(endpoint: Endpoint, random: Prng): SimConnection {
    const old = this.#connections.get(endpoint);
    if (random.chance(0.95) && old !== undefined) return old;
    if (old !== undefined) this.#checkReleaseLater(old);
    const connection = new SimConnection(endpoint);
    this.#connections.set(endpoint, connection);
    return connection;
  }

  #checkReleaseLater(connection: SimConnection): void {
    const { world, judge } = this.#parts;
    const idleAtMs = world.nowMs + IDLE_MS;
    this.#context.finalChecks.push(() => {
      const {
        heldBytes,
        server: { process, isOpen },
      } = connection;
      if (world.nowMs < idleAtMs || process.isDead || !isOpen) return;
      judge.check(
        'released',
        process.node,
        heldBytes === 0,
        () => `an idle connection is charged with ${heldBytes} bytes`,
      );
    });
  }
}
