// Plays runs forwards and backwards. A run is what decides it: settings, and what was done after which
// step. Frames are kept for looking back; the cluster of a past step comes about by running it
// again from the beginning. A change to the past starts a new run, and the old one stays.

import { Cluster } from './cluster.ts';
import type { Frame, Size, Step } from './frame.ts';
import type { Act, Run, Settings, TimedAct } from './run.ts';
import type { CoreClass } from './server.ts';
import { isAtLeast } from './size.ts';

/** So many steps can be gone back without running anything again. A frame shares most of what it shows. */
const FRAMES_KEPT = 10_000;
/** Steps in which to look for something large enough: some seconds of heartbeats. */
const SEARCH_MAX = 400;
/** Steps before the shown one that are shown beside it. */
const STEPS_SHOWN = 60;

interface Branch {
  readonly run: Run;
  readonly core: CoreClass;
  readonly stops: readonly number[];
  /** All steps that are known; the run may go on behind them. */
  readonly steps: Step[];
  /** The first step at which a property was broken, or a server found a mistake in itself. */
  broken: number | null;
  /** The step that was shown when another run was chosen. */
  leftAt?: number;
  /** Where it leaves the run that it came from. */
  readonly from: number;
  /** Somebody has done something in it that no script says. */
  readonly isOwn: boolean;
  /** The furthest step that was shown. A search for the next stop knows later ones. */
  seenTo: number;
}

/** A run as the page keeps it while another lesson is open. */
export interface KeptRun extends Run {
  readonly from: number;
  /** The step that was shown last. */
  readonly step: number;
}

/** What the page is given after each wish. */
export interface Shown {
  readonly frame: Frame;
  /** The last steps, the newest at the end. */
  readonly steps: readonly Step[];
  /** How many steps were shown. */
  readonly length: number;
  readonly stops: readonly number[];
  readonly branch: number;
  readonly branches: readonly KeptRun[];
  readonly run: Run;
  /** The first step up to here at which a property was broken. */
  readonly broken: number | null;
  /** The run is not the lesson's any more: a link has to tell what was done. */
  readonly isOwn: boolean;
  /** It happened elsewhere: nothing can be done in it. */
  readonly isRecording: boolean;
  /** Nothing will happen any more unless somebody does something. */
  readonly ended: boolean;
}

export class Player {
  #branches: Branch[] = [];
  #chosen = 0;
  #cluster: Cluster;
  #frames = new Map<number, Frame>();
  #n = 0;
  #ended = false;

  constructor(run: Run, core: CoreClass, stops: readonly number[] = [0]) {
    this.#branches.push({
      run,
      core,
      stops,
      steps: [],
      broken: null,
      from: 0,
      isOwn: false,
      seenTo: 0,
    });
    this.#cluster = new Cluster(run, core);
  }

  get shown(): Shown {
    const { run, steps, stops, broken, isOwn, seenTo } = this.#branch;
    return {
      frame: this.#frameAt(this.#n),
      steps: steps.slice(Math.max(0, this.#n - STEPS_SHOWN), this.#n),
      length: seenTo,
      stops,
      branch: this.#chosen,
      branches: this.#branches.map((one, i) => ({
        ...one.run,
        from: one.from,
        step: i === this.#chosen ? this.#n : (one.leftAt ?? one.seenTo),
      })),
      run,
      broken: broken !== null && broken <= this.#n ? broken : null,
      isOwn,
      isRecording: false,
      ended: this.#ended && seenTo === steps.length,
    };
  }

  go(n: number): Shown {
    this.#n = this.#reach(n);
    this.#branch.seenTo = Math.max(this.#branch.seenTo, this.#n);
    return this.shown;
  }

  /** To the next step that matters at least so much, or to the next stop. */
  forward(size: Size): Shown {
    const { steps, stops } = this.#branch;
    const end = this.#n + SEARCH_MAX;
    for (let n = this.#n + 1; n < end && this.#reach(n) === n; n++) {
      if (stops.includes(n) || isAtLeast(steps[n - 1]!, size)) return this.go(n);
    }
    // Nothing but heartbeats: one of them, rather than a leap.
    return size === 'turn' ? this.forward('message') : this.go(this.#n + 1);
  }

  back(size: Size): Shown {
    const { steps, stops } = this.#branch;
    let n = this.#n - 1;
    while (n > 0 && !stops.includes(n) && !isAtLeast(steps[n - 1]!, size)) n -= 1;
    return this.go(Math.max(0, n));
  }

  /** Does something now. If a later step of this run was shown, it is kept, and another one begins. */
  act(act: Act): Shown {
    const { run, core, stops, steps, broken, isOwn, seenTo } = this.#branch;
    const n = this.#n;
    const acts = [...run.acts.filter(({ after }) => after < n), { after: n, act }];
    const branch = {
      run: { ...run, acts },
      core,
      stops: stops.filter(stop => stop <= n),
      steps: steps.slice(0, n),
      broken: broken !== null && broken <= n ? broken : null,
      from: n,
      isOwn: true,
      seenTo: n,
    };
    const isLesson = !isOwn && stops.length > 1;
    const isNew = isLesson || seenTo > n || acts.length <= run.acts.length;
    if (isNew) this.#chosen = this.#branches.push(branch) - 1;
    else this.#branches[this.#chosen] = { ...branch, from: this.#branch.from };
    this.#begin(n);
    return this.go(n + 1);
  }

  /** Starts a new cluster in a run of its own. The runs so far stay. */
  restart(settings: Settings): Shown {
    const branch = branchOf({ settings, acts: [], from: 0, step: 0 }, this.#branch.core);
    return this.choose(this.#branches.push(branch) - 1);
  }

  /** Replaces all runs. Only the chosen one is played. */
  restore(runs: readonly (readonly [KeptRun, CoreClass])[], chosen: number): void {
    this.#branches = runs.map(([run, core]) => branchOf(run, core));
    this.#chosen = chosen;
    this.#begin();
  }

  /** Ends a move at an earlier step than it has reached. @param seenTo The length before that move. */
  halt(n: number, seenTo: number): Shown {
    this.#branch.seenTo = seenTo;
    return this.go(n);
  }

  /** A run with the same settings in which something else was done. */
  add(acts: readonly TimedAct[]): void {
    const { run, core, stops } = this.#branch;
    const other = run.acts.findIndex((act, i) => !isSame(act, acts[i]));
    const from = other === -1 ? run.acts.length : other;
    const n = Math.min(run.acts[from]?.after ?? Infinity, acts[from]?.after ?? Infinity);
    const branch = { run: { ...run, acts }, core, stops: stops.filter(stop => stop <= n) };
    this.#chosen =
      this.#branches.push({ ...branch, steps: [], broken: null, from: n, isOwn: true, seenTo: 0 }) -
      1;
    this.#begin();
  }

  choose(branch: number): Shown {
    const left = this.#branch;
    left.leftAt = this.#n;
    this.#chosen = Math.min(Math.max(0, branch), this.#branches.length - 1);
    this.#begin();
    const { run, seenTo, leftAt = seenTo } = this.#branch;
    // Runs of one cluster are compared at the same step.
    return this.go(run.settings === left.run.settings ? Math.min(this.#n, seenTo) : leftAt);
  }

  get #branch(): Branch {
    return this.#branches[this.#chosen]!;
  }

  /** Frames up to the step `same` show this run as well. */
  #begin(same = -1): void {
    this.#cluster = new Cluster(this.#branch.run, this.#branch.core);
    for (const n of this.#frames.keys()) if (n > same) this.#frames.delete(n);
    this.#ended = false;
  }

  /** Finds out what comes up to this step; returns how far the run goes. */
  #reach(n: number): number {
    const { steps } = this.#branch;
    if (steps.length >= n) return Math.max(0, n);
    if (this.#cluster.n > steps.length) this.#begin(steps.length);
    while (steps.length < n) {
      const step = this.#cluster.next();
      this.#ended = step === null;
      if (step === null) return steps.length;
      if (step.n > steps.length) steps.push(step);
      if (step.broken.length > 0 || step.failure !== null) this.#branch.broken ??= step.n;
      if (n - step.n < FRAMES_KEPT) this.#keep(step.n);
    }
    return n;
  }

  #frameAt(n: number): Frame {
    const kept = this.#frames.get(n);
    if (kept !== undefined) return kept;
    if (this.#cluster.n > n) this.#begin(Number.POSITIVE_INFINITY);
    while (this.#cluster.n < n) {
      this.#cluster.next();
      if (n - this.#cluster.n < FRAMES_KEPT) this.#keep(this.#cluster.n);
    }
    return this.#cluster.frame();
  }

  #keep(n: number): void {
    if (this.#frames.has(n)) return;
    this.#frames.set(n, this.#cluster.frame());
    if (this.#frames.size <= 2 * FRAMES_KEPT) return;
    for (const old of this.#frames.keys()) {
      if (this.#frames.size <= FRAMES_KEPT) return;
      this.#frames.delete(old);
    }
  }
}

function branchOf({ settings, acts, from, step }: KeptRun, core: CoreClass): Branch {
  const blank = { stops: [0], steps: [], broken: null };
  const isOwn = acts.length > 0;
  return { ...blank, run: { settings, acts }, core, from, isOwn, leftAt: step, seenTo: step };
}

function isSame(a: TimedAct, b: TimedAct | undefined): boolean {
  return JSON.stringify(a) === JSON.stringify(b);
}
