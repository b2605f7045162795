// A student's KvServer from its start to its crash, on top of one incarnation of a Raft.

import { Process } from '../../src/verify/sim/time/process.ts';
import type { Activity } from '../cluster/failure.ts';
import type { ApplyMsg, KvServer, ServerHost } from '../service-skeleton.ts';
import type { Incarnation, Service } from '../student/incarnation.ts';
import { checkShape, INDEX } from '../student/state.ts';
import { Actor, type ServiceParts } from './actor.ts';
import { sizesOfFields } from './memory.ts';
import type { Answer, Attempt, StartedEntry } from './trace.ts';

/** More calls of `start()` at one instant are an endless loop. */
const STARTS_MAX = 2000;

/** The event in which a request has arrived, and the entry that the service has started in it. */
interface Handling {
  readonly activity: Activity;
  readonly attempt: Attempt;
  entry?: StartedEntry;
}

export class ServiceServer implements Service {
  /** The index of the last message that the service has received. */
  lastApplied = 0;
  /** The last index that the service has passed to `host.snapshot()`. */
  snapshotIndex = 0;
  readonly #id: number;
  readonly #raft: Incarnation;
  readonly #parts: ServiceParts;
  readonly #actor: Actor;
  /** The replies that are outstanding. A crash loses them. */
  readonly #open = new Set<(answer: Answer | null) => void>();
  readonly #startedMs = new Map<number, number>();
  #server: KvServer | null = null;
  #handling: Handling | null = null;
  #started = 0;
  #restored = 0;
  #burst = { atMs: -1, starts: 0 };

  constructor(id: number, raft: Incarnation, parts: ServiceParts) {
    this.#id = id;
    this.#raft = raft;
    this.#parts = parts;
    this.#actor = new Actor(new Process(parts.student.world, id, 0), parts);
    this.#actor.after(0, { kind: 'constructor' }, () => {
      this.#server = this.#actor.construct<KvServer>('KvServer', this.#host(), ['handle', 'apply']);
    });
  }

  get memory(): ReadonlyMap<string, number> {
    return sizesOfFields(this.#server!);
  }

  holdTimers(): () => void {
    return this.#actor.holdTimers();
  }

  kill(): void {
    this.#actor.process.die();
    this.#server = null;
    for (const respond of this.#open) respond(null);
  }

  apply(message: ApplyMsg): void {
    const { trace, student } = this.#parts;
    const { index } = message;
    // The empty entry of a new leader is no command of the service.
    if (message.kind === 'command' && !trace.commands.has(message.command)) return;
    this.#actor.after(0, { kind: 'apply', content: JSON.stringify(message) }, () => {
      const startedMs = this.#startedMs.get(index);
      if (startedMs !== undefined) trace.raftMs.push(student.world.nowMs - startedMs);
      if (message.kind === 'snapshot') {
        trace.restores.push({ server: this.#id, index });
        this.#restored = index;
      }
      this.lastApplied = index;
      return this.#server!.apply(message);
    });
  }

  /** `content` is the request as JSON. `respond` gets null if the server is down, or crashes before it answers. */
  receive(attempt: Attempt, content: string, respond: (answer: Answer | null) => void): void {
    const server = this.#server;
    if (server === null) return respond(null);
    const peer = attempt.operation.process;
    const activity = { kind: 'request', method: 'handle', peer, content } as const;
    const handling: Handling = { activity, attempt };
    this.#handling = handling;
    const startedBefore = this.#started;
    const restoredBefore = this.#restored;
    this.#open.add(respond);
    this.#actor.run(activity, async () => {
      const reply = await server.handle(JSON.parse(content));
      checkShape('handle()', reply, { ok: 'boolean' });
      this.#open.delete(respond);
      respond({
        reply: JSON.parse(JSON.stringify(reply)),
        entry: handling.entry,
        hasStarted: this.#started > startedBefore,
        lastApplied: this.lastApplied,
        restored: this.#restored > restoredBefore ? this.#restored : undefined,
      });
    });
  }

  #host(): ServerHost {
    return {
      me: this.#id,
      snapshotEvery: this.#parts.cluster.settings.snapshotEvery ?? Infinity,
      start: command => this.#start(command),
      status: () => this.#status(),
      snapshot: (index, data) => this.#snapshot(index, data),
    };
  }

  #status(): ReturnType<ServerHost['status']> {
    const { currentTerm, role } = this.#raft.state!;
    return { term: currentTerm, isLeader: role === 'leader' };
  }

  #start(command: string): ReturnType<ServerHost['start']> {
    const { trace, student } = this.#parts;
    const { nowMs } = student.world;
    checkShape('start()', { command }, { command: 'string' });
    if (this.#burst.atMs !== nowMs) this.#burst = { atMs: nowMs, starts: 0 };
    if (++this.#burst.starts > STARTS_MAX) this.#actor.abortOn(['endlessLoop', {}]);
    const index = this.#raft.submit(command);
    this.#actor.resume();
    const { term } = this.#status();
    if (index === null) return { index: -1, term, isLeader: false };
    const handling = this.#handling?.activity === this.#actor.activity ? this.#handling : null;
    this.#started += 1;
    this.#startedMs.set(index, nowMs);
    if (!trace.commands.has(command)) trace.commands.set(command, handling?.attempt.operation);
    if (handling === null) trace.deferred.push({ index, command });
    else handling.attempt.entries.push((handling.entry = { index, command }));
    return { index, term, isLeader: true };
  }

  #snapshot(index: number, data: string): void {
    const { cluster, student } = this.#parts;
    checkShape('snapshot()', { index, data }, { index: INDEX, data: 'string' });
    if (index > this.lastApplied)
      this.#actor.abortOn(['snapshotAhead', { index, last: this.lastApplied }]);
    const { snapshotEvery: every } = cluster.settings;
    if (every === undefined) this.#actor.abortOn(['snapshotNotDue', {}]);
    else if (this.snapshotIndex > 0 && 2 * (index - this.snapshotIndex) < every)
      this.#actor.abortOn(['snapshotTooSoon', { index, last: this.snapshotIndex, every }]);
    this.snapshotIndex = index;
    cluster.applied.addSnapshot(index, data);
    // The rules of part 2 judge a snapshot and a new command as separate events.
    student.world.after(0, 'timer', this.#actor.process, () => this.#raft.snapshot(index, data));
  }
}
