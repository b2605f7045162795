// The process of one incarnation of a node. It holds the end-of-turn callbacks of its driver and counts its pending
// promises, so that the simulation knows whether code is ready to run although no event is due (see world.ts).

import type { NodeId } from '../../../core/engine/raft/types.ts';
import type { EventKind, SimEvent } from './event-queue.ts';
import type { World } from './world.ts';

/** More consecutive turns than this without an event are treated as an endless loop. */
const TURNS_MAX = 10_000;
/** Chains of awaits that end without touching disk, clock or store are shorter than this. */
const QUIET_ROUNDS = 24;
/** Enough microtask rounds for a call that is waiting for one disk operation. */
const AT_DISK_ROUNDS = 4;

export class Process {
  readonly node: NodeId;
  readonly world: World;
  /** The process is paused until this time; its events are queued and then all run at once. */
  pausedUntil = 0;
  /** Its machine is down, and so neither closes nor refuses connections. Only plans with `crashHints` tell the difference. */
  hasLostPower = false;
  waiting: SimEvent[] = [];
  /** Appends that the log has not completed. */
  appends = 0;
  /** Log writes in flight on the disk. */
  logWrites = 0;
  /** Promise-based disk operations in flight. */
  diskOperations = 0;
  /** Pending promise-based calls to storage, the state machine or start-up. */
  calls = 0;
  /** Pending user calls to the node. Any event may settle one. */
  requests = 0;
  /** A promise was settled, or an asynchronous call begun, since the world last let them run. */
  stirred = false;
  /** The last wait for microtasks found no activity, so the next wait is skipped until the process is touched again. */
  #rested = false;
  #dead = false;
  #dirty = false;
  /** The first `#turnCount` callbacks are due. The array is reused to avoid allocations. */
  #turns: (() => void)[] = [];
  #turnCount = 0;
  #spareTurns: (() => void)[] = [];
  readonly #turnUs: number;
  #turnScheduled = false;
  readonly #runScheduled = () => {
    this.#turnScheduled = false;
    this.#runTurns();
  };

  constructor(world: World, node: NodeId, turnUs: number) {
    this.world = world;
    this.node = node;
    this.#turnUs = turnUs;
  }

  get isDead(): boolean {
    return this.#dead;
  }

  die(): void {
    this.#dead = true;
    this.#turnCount = 0;
    this.waiting = [];
    this.stirred = true;
    this.touch();
  }

  /**
   * Runs code in this process from outside its own events, such as a client call or a message. A paused process runs it
   * when it resumes.
   */
  enter(run: () => void, kind: EventKind = 'client'): void {
    if (this.admits()) run();
    else if (!this.#dead) this.world.after(0, kind, this, run);
  }

  /** Whether code of this process may run now. If so, the process is checked for pending work after the event. */
  admits(): boolean {
    if (this.#dead || this.pausedUntil > this.world.now) return false;
    this.touch();
    return true;
  }

  endOfTurn(run: () => void): void {
    if (this.#dead) return;
    this.touch();
    if (this.calls > 0) this.stirred = true;
    this.#turns[this.#turnCount] = run;
    this.#turnCount += 1;
    if (this.#turnUs === 0 || this.#turnScheduled) return;
    this.#turnScheduled = true;
    this.world.after(this.#turnUs, 'turn', this, this.#runScheduled);
  }

  /** For oracles: runs with the end-of-turn callbacks, if there are any. It schedules nothing, so the run is unchanged. */
  withPendingTurn(observe: () => void): void {
    if (this.#turnCount > 0) this.#turns[this.#turnCount++] = observe;
  }

  /** Signals that this process has runnable microtasks that no event of its own will trigger. */
  stir(): void {
    this.stirred = true;
    this.touch();
  }

  /** Schedules a check of this process for pending work after the current event. */
  touch(): void {
    this.#rested = false;
    if (this.requests > 0) this.stirred = true;
    if (this.#dirty) return;
    this.#dirty = true;
    this.world.markDirty(this);
  }

  /** Called by the world after each event and each round of promises. */
  runTurns(): void {
    if (this.#turnUs === 0 && this.#turnCount > 0) this.#runTurns();
  }

  /** Records that the pending promises caused no further activity. */
  calm(): void {
    this.stirred = false;
    this.#rested = true;
  }

  /** Clears the flag that touch() sets. */
  clean(): void {
    this.#dirty = false;
  }

  /**
   * - `deep`: promises may be ready whose chains are of unknown length;
   * - `shallow`: the log has something to write and has not handed it to the disk yet;
   * - `none`: no code of this process can run before the next event.
   */
  get readiness(): 'none' | 'shallow' | 'deep' {
    if (this.stirred) return 'deep';
    if (this.#rested || this.#dead) return 'none';
    return this.appends > 0 && this.logWrites === 0 && this.diskOperations === 0
      ? 'shallow'
      : 'none';
  }

  /** Whether a call is pending without waiting for the disk, which means that its code is still running. */
  get isBusy(): boolean {
    return !this.#dead && this.calls > 0 && this.diskOperations === 0 && this.logWrites === 0;
  }

  /** The number of microtask rounds without activity after which the process counts as idle. */
  get patience(): number {
    const isAtDisk = this.diskOperations + this.logWrites > 0 && this.appends === 0;
    return this.calls === 1 && isAtDisk ? AT_DISK_ROUNDS : QUIET_ROUNDS;
  }

  #runTurns(): void {
    for (let turns = 0; this.#turnCount > 0 && !this.#dead; turns++) {
      if (turns > TURNS_MAX)
        throw new Error(`node ${this.node} schedules end-of-turn callbacks endlessly`);
      const due = this.#turns;
      const count = this.#turnCount;
      this.#turns = this.#spareTurns;
      this.#turnCount = 0;
      for (let i = 0; i < count && !this.#dead; i++) due[i]!();
      this.#spareTurns = due;
    }
  }
}
