// Three nodes in virtual time, each of which can freeze: its timers and turns then wait, as in a stopped process.

import { onTestFinished } from 'vitest';
import { type Clock, pause } from '../../../src/core/base/clock.ts';
import { clockInContext } from '../../../src/core/base/system-context.ts';
import { memoryStorage } from '../../../src/core/replica/system-storage.ts';
import { memoryTransport } from '../../../src/core/replica/system-transport.ts';
import { MemoryNetwork, memoryAddress } from '../../../src/core/transport/memory.ts';
import { SharedStates } from '../../../src/library/node/machine/dev-checks.ts';
import { openNode } from '../../../src/library/node/open/open-node.ts';
import { systemSurroundings } from '../../../src/library/node/open/system-surroundings.ts';
import { sqliteDatabase } from '../../../src/library/sqlite/index.ts';
import { seededRandom, VirtualClock } from '../../../src/verify/testing/virtual-clock.ts';

const IDS = [1, 2, 3];

export class FreezableClock implements Clock {
  readonly #clock: VirtualClock;
  /** Null unless the node is frozen. */
  #held: (() => void)[] | null = null;

  constructor(clock: VirtualClock) {
    this.#clock = clock;
  }

  readonly now = () => this.#clock.now();

  readonly after = (delayMs: number, fire: () => void) => {
    let isCancelled = false;
    const timer = this.#clock.after(delayMs, () => this.#whenAwake(() => isCancelled || fire()));
    return {
      cancel() {
        isCancelled = true;
        timer.cancel();
      },
    };
  };

  readonly endOfTurn = (run: () => void) => this.#clock.endOfTurn(() => this.#whenAwake(run));

  freeze(ms: number): void {
    if (this.#held !== null) return;
    const held: (() => void)[] = [];
    this.#held = held;
    this.#clock.after(ms, () => {
      this.#held = null;
      for (const run of held) this.#clock.endOfTurn(run);
    });
  }

  #whenAwake(run: () => void): void {
    if (this.#held === null) run();
    else this.#held.push(run);
  }
}

export async function freezableCluster(messageMs: () => number) {
  const clock = new VirtualClock();
  const schedule = (run: () => void) => void clock.after(messageMs(), run);
  const network = new MemoryNetwork({ schedule, now: () => clock.now(), encode: true });
  const peers = Object.fromEntries(IDS.map(id => [id, memoryAddress(id)]));
  const run = async <T>(promise: Promise<T>): Promise<T> => {
    let isSettled = false;
    void Promise.allSettled([promise]).then(() => (isSettled = true));
    await clock.until(() => isSettled, 600_000);
    return promise;
  };
  const devChecks = { create: () => sqliteDatabase(), states: new SharedStates() };
  const storages = IDS.map(() => memoryStorage());
  let starts = 0;
  const open = async (id: number) => {
    const own = new FreezableClock(clock);
    const node = await openNode(
      {
        id,
        peers,
        storage: storages[id - 1]!,
        transport: memoryTransport(network),
        machine: sqliteDatabase(),
        electionMs: 1000,
        heartbeatMs: 200,
        logger: { warn() {}, error() {} },
      },
      {
        ...systemSurroundings,
        clock: clockInContext(own),
        random: seededRandom(++starts),
        devChecks,
      },
    );
    return { node, clock: own };
  };
  const replicas = await run(Promise.all(IDS.map(open)));
  onTestFinished(() => run(Promise.all(replicas.map(({ node }) => node.kill()))).then(() => {}));
  await run(Promise.all(replicas.map(({ node }) => node.ready)));
  /** Kills the node, and puts a new one in its place in `replicas` after `downMs`. */
  const crash = async (id: number, downMs: number): Promise<void> => {
    await replicas[id - 1]!.node.kill();
    await pause(clock, downMs);
    replicas[id - 1] = await open(id);
  };
  return { clock, network, replicas, run, crash };
}
