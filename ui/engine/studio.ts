// All that the page can ask of the worker. One lesson or run is open at a time.

import { Raft } from '../../src/core/engine/raft/raft.ts';
import type { SimulateOptions } from '../../src/verify/sim/types.ts';
import { hintOf } from '../broken.ts';
import { HARMFUL } from '../lessons/harmful.ts';
import { LESSONS } from '../lessons/index.ts';
import { checkActs, checkSettings, checkStep, isUsableRun } from './checked.ts';
import { type Simulator, simulated, type Verdict } from './elsewhere.ts';
import type { Size } from './frame.ts';
import { type Hint, hunt } from './hunt.ts';
import { prepare } from './lesson.ts';
import type { LogFinding, Reading } from './log-file.ts';
import { type KeptRun, Player, type Shown } from './player.ts';
import { Problem } from './problem.ts';
import type { Recording } from './recording.ts';
import { type Act, type Settings, type TimedAct, USUAL } from './run.ts';
import type { CoreClass } from './server.ts';

/** What a link names: a lesson, and perhaps what was done in it instead of its script. */
export interface Place {
  readonly lesson: string;
  readonly step: number;
  readonly settings?: Partial<Settings> | undefined;
  readonly acts?: readonly TimedAct[] | undefined;
  /** The earlier runs of the sandbox. They stay beside the run that is named. */
  readonly kept?: readonly KeptRun[] | undefined;
}

/** How far a move goes. `stop`: to a stop of the lesson, and beyond those to a turning point. */
export type Stride = Size | 'stop';

function sizeOf(stride: Stride): Size {
  return stride === 'stop' ? 'turn' : stride;
}

export type LogReaders = Pick<typeof import('./log-file.ts'), 'readFile' | 'readText'>;

/** What is large or seldom asked for is loaded when it is. */
export interface Parts {
  core(broken: string): Promise<CoreClass>;
  simulator(): Promise<Simulator>;
  logReaders(): Promise<LogReaders>;
  /** Hears which share of a long file has been read. */
  reading(share: number): void;
}

export class Studio {
  readonly #parts: Parts;
  #reel: Player | Recording | null = null;

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  async open({ lesson: id, step, settings, acts, kept }: Place): Promise<Shown> {
    const lesson = LESSONS.find(({ id: known }) => known === id);
    if (lesson === undefined) throw new Problem('noLesson', id);
    const all = checkSettings({ ...USUAL, ...lesson.settings, ...settings });
    checkActs(acts);
    checkStep(step);
    const core = await this.#core(all.broken);
    if (kept !== undefined)
      return this.#openAmong(kept, { settings: all, acts: acts ?? [], from: 0, step });
    if (settings !== undefined) {
      return this.#play(new Player({ settings: all, acts: acts ?? [] }, core), step);
    }
    const { run, stops } = prepare(lesson, core);
    const player = new Player(run, core, stops);
    if (acts !== undefined) player.add(acts);
    return this.#play(player, step);
  }

  /**
   * Shows the shortest run that was found in this time, or the first after it, in which a core without the rule does
   * harm.
   */
  async breakRule(broken: string, ms: number): Promise<{ shown: Shown; found: Found | null }> {
    const core = await this.#core(broken);
    const start = performance.now();
    const isOver = (hasFound: boolean) =>
      performance.now() - start > (hasFound ? ms : SEARCH_MS_MAX);
    const hint = { ...hintOf(broken), ...knownRun(broken) };
    const found = hunt(broken, core, isOver, hint);
    if (found === null) return { shown: this.#open.shown, found };
    const { run, step, runs } = found;
    return { shown: this.#play(new Player(run, core), step), found: { step, runs } };
  }

  /** Opens a log at the line at which it breaks a property, or at the step that a link names. */
  async readLog(
    log: string | Blob,
    reading: Reading,
    step: number | null = null,
  ): Promise<{ shown: Shown; finding: LogFinding }> {
    const { readFile, readText } = await this.#parts.logReaders();
    const { recording, finding } =
      typeof log === 'string'
        ? readText(log, reading)
        : await readFile(log, reading, this.#parts.reading);
    return { shown: this.#play(recording, step ?? finding.broken?.step ?? 0), finding };
  }

  /** Opens a seed of the simulator where it breaks something. */
  async simulate(
    options: SimulateOptions,
    step: number | null,
  ): Promise<{ shown: Shown; verdict: Verdict }> {
    const { recording, verdict } = await simulated(await this.#parts.simulator(), options);
    const at = step ?? recording.stepAt(verdict.violation?.timeMs ?? 0);
    return { shown: this.#play(recording, at), verdict };
  }

  go(step: number): Shown {
    return this.#open.go(step);
  }

  forward(size: Size): Shown {
    return this.#open.forward(size);
  }

  /** Goes forward, and gives each step on the way for the page to play. */
  travel(stride: Stride): Shown[] {
    const { frame, stops } = this.#open.shown;
    const stop = stride === 'stop' ? stops.find(n => n > frame.n) : undefined;
    const end = stop === undefined ? this.forward(sizeOf(stride)) : this.go(stop);
    const count = end.frame.n - frame.n;
    if (end.isRecording || count === 0) return [end];
    return Array.from({ length: count }, (_, i) => this.go(frame.n + 1 + i));
  }

  back(stride: Stride): Shown {
    const { frame, stops } = this.#open.shown;
    if (stride !== 'stop' || frame.n > stops.at(-1)!) return this.#open.back(sizeOf(stride));
    return this.go(stops.findLast(n => n < frame.n) ?? 0);
  }

  /** The steps of a travel() behind `step` were not shown, so an act there begins no new run. */
  halt(step: number, lengthBefore: number): Shown {
    return this.#player?.halt(step, lengthBefore) ?? this.go(step);
  }

  act(act: Act): Shown {
    return this.#player?.act(act) ?? this.#open.shown;
  }

  restart(settings: Settings): Shown {
    return this.#player?.restart(checkSettings(settings)) ?? this.#open.shown;
  }

  choose(branch: number, step?: number): Shown {
    this.#player?.choose(branch);
    return step === undefined ? this.#open.shown : this.go(step);
  }

  async #openAmong(kept: readonly KeptRun[], named: KeptRun): Promise<Shown> {
    const textOf = ({ settings, acts }: KeptRun): string => JSON.stringify([settings, acts]);
    const runs = kept.filter(isUsableRun);
    const same = runs.filter(run => textOf(run) === textOf(named));
    const found = same.find(({ step }) => step === named.step) ?? same[0];
    const chosen = found === undefined ? runs.push(named) - 1 : runs.indexOf(found);
    const all = await Promise.all(
      runs.map(async run => [run, await this.#core(run.settings.broken)] as const),
    );
    const player = new Player(named, all[chosen]![1]);
    player.restore(all, chosen);
    return this.#play(player, named.step);
  }

  #core(broken: string | null): CoreClass | Promise<CoreClass> {
    return broken === null ? Raft : this.#parts.core(broken);
  }

  #play(reel: Player | Recording, step: number): Shown {
    this.#reel = reel;
    return reel.go(step);
  }

  get #player(): Player | null {
    return this.#reel instanceof Player ? this.#reel : null;
  }

  get #open(): Player | Recording {
    if (this.#reel === null) throw new Error('nothing is open');
    return this.#reel;
  }
}

/** On a busy machine the first run that does harm may take longer than the search is meant to. */
const SEARCH_MS_MAX = 20_000;

export interface Found {
  readonly step: number;
  readonly runs: number;
}

/** The run of a lesson that does harm with this core, where chance would need long to come upon one. */
export function knownRun(broken: string): Pick<Hint, 'known'> {
  const lesson = [...LESSONS, ...HARMFUL].find(({ id }) => id === hintOf(broken).lesson);
  if (lesson === undefined) return {};
  const { settings, acts } = prepare(lesson, Raft).run;
  return { known: { settings: { ...settings, broken }, acts } };
}
