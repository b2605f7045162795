// A script beside a service: a production node with `role: 'client'`. It competes for the instances' lock, writes in a
// session, and increments, reads and watches a counter in a map.

import { pause } from '../../../core/base/clock.ts';
import { messageOf } from '../../../core/base/errors.ts';
import type { GuardedTransport } from '../../../core/engine/wire/transport.ts';
import type { TransportRequest } from '../../../core/replica/kinds.ts';
import { openClient } from '../../../library/instances/open/open-client.ts';
import type { KontikiNode } from '../../../library/node/runtime/node.ts';
import type { Lock } from '../../../shared/coordination/locks/lock.ts';
import { Prng } from '../time/prng.ts';
import { Process } from '../time/process.ts';
import { SimClock } from '../time/sim-clock.ts';
import { plainCalendar } from '../workloads/plain-calendar.ts';
import { LONG_TTL_MS, type PodParts, recordAnswer, TTL_MS, Writes } from './pod.ts';
import { DUE_EVERY_MS } from './service-invariants.ts';

type Node = KontikiNode<Writes>;

export class Script {
  readonly id: number;
  readonly process: Process;
  node: Node | null = null;
  /** The counter as the watch last yielded it. */
  watched = 0;
  readonly #parts: PodParts;
  readonly #chance: Prng;
  readonly #clock: SimClock;
  #transport: GuardedTransport | null = null;

  constructor(id: number, parts: PodParts, instances: () => readonly string[]) {
    this.id = id;
    this.#parts = parts;
    this.#chance = Prng.stream(parts.seed, 'script', id);
    this.process = new Process(parts.world, id, 0);
    this.process.requests = 1;
    this.#clock = new SimClock(this.process, 0);
    const failed = (error: unknown) =>
      this.process.isDead || parts.judge.fail('A-53', id, messageOf(error));
    this.#clock.after(0, () => void this.#live(instances).catch(failed));
  }

  stop(): void {
    this.process.enter(() => void (this.node === null ? this.kill() : this.node.close()));
  }

  kill(): void {
    void this.#transport?.close();
    this.process.die();
    this.#parts.watch.ended(this.id);
  }

  async #live(instances: () => readonly string[]): Promise<void> {
    const { wires, judge } = this.#parts;
    const create = ({ clusterId, nodeId, address }: TransportRequest) => {
      this.#transport = wires.transportFor(this.process, { clusterId, nodeId, address });
      return this.#transport;
    };
    const system = {
      clock: this.#clock,
      random: () => this.#chance.float(),
      createCalendar: plainCalendar,
    };
    const node = await openClient(
      { instances, transport: { create }, machine: new Writes() },
      system,
      this.id,
    );
    this.node = node;
    const options = { cron: `every ${DUE_EVERY_MS}`, missed: 'run-all', ttlMs: TTL_MS } as const;
    node.schedule('job', options, () => judge.fail('due', this.id, 'a client runs a job'));
    const session = node.session();
    void this.#repeat(4000, () => this.#takeTurn(node));
    void this.#repeat(6000, () => this.#write(session));
    void this.#parts.watch.keyed.run(this.#parts.seed, node, this.#clock);
    // Reads overlap, so that one that waits for a silent leader does not hold up the next.
    void this.#repeat(700, async () => void this.#count(node).catch(() => {}));
    for await (const { value = 0 } of node.map<number>('map').watch()) this.watched = value;
    await node.closed;
    this.kill();
  }

  async #repeat(pauseMsMax: number, work: () => Promise<void>): Promise<void> {
    while (!this.process.isDead) {
      await pause(this.#clock, this.#chance.below(pauseMsMax));
      await work().catch(() => {});
    }
  }

  async #write(session: ReturnType<Node['session']>): Promise<void> {
    const { watch } = this.#parts;
    const { era } = watch;
    const operation = ++watch.counts.operations;
    await watch.applied.observe(operation, session.propose(operation));
    // A client that was paused may get the answer of a cluster that has been lost since.
    if (watch.era === era) watch.wrote(operation);
  }

  async #count(node: Node): Promise<void> {
    const { watch, world } = this.#parts;
    const map = node.map<number>('map');
    const startedAt = world.now;
    const check = watch.beginCount(this.id);
    const value = await map.get('counter');
    check.read(value ?? 0);
    if (this.process.pausedUntil < startedAt) recordAnswer(this.#parts, node);
    const next = (value ?? 0) + 1;
    if (this.#chance.chance(0.5) && (await map.compareAndSet('counter', value, next)))
      check.incremented(next);
  }

  async #takeTurn(node: Node): Promise<void> {
    const lock = await node.lock('turn', { ttlMs: TTL_MS });
    this.#parts.watch.granted(this.id, lock);
    await pause(this.#clock, this.#chance.logUniform(10, 3000));
    await lock.release();
  }

  /** Starts a read whose timeout outlasts a takeover. */
  readLong(): void {
    const node = this.node!;
    node
      .map('map')
      .get('counter', { timeoutMs: 2 * LONG_TTL_MS })
      .then(
        () => recordAnswer(this.#parts, node),
        () => {},
      );
  }

  /** Requests a lock whose TTL outlasts a takeover, and never releases it. */
  requestLong(name: string, granted: (lock: Lock) => void): void {
    const options = { ttlMs: 2 * LONG_TTL_MS, waitMs: LONG_TTL_MS };
    this.process.enter(() => void this.node?.lock(name, options).then(granted, () => {}));
  }
}
