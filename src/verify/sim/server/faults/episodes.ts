// Draws and runs the faults of an episode. Each has a number and a random stream of its own, so that the shrinker can
// leave one out without changing the others.

import { Prng } from '../../time/prng.ts';
import type { FaultClass, FaultRecord, Plan } from '../../types.ts';
import { sleep, unexpected } from '../context.ts';
import { tryBackups } from '../operator/try-backups.ts';
import type { Pod } from '../platform/pod.ts';
import { BACKUP_FAULTS } from './backups.ts';
import type { Episode, Fault, Faults, FaultTarget } from './fault.ts';
import { PROCESS_FAULTS } from './processes.ts';
import { ROLLOUT_FAULTS, wrongFirstStart } from './rollouts.ts';
import { VOLUME_FAULTS } from './volumes.ts';
import { wrongStore } from './wrong-store.ts';

const FAULTS: Faults = {
  ...PROCESS_FAULTS,
  ...VOLUME_FAULTS,
  ...BACKUP_FAULTS,
  ...ROLLOUT_FAULTS,
  wrongStore,
};
const FAULTS_AT_INSTALL: Faults = { ...PROCESS_FAULTS, founders: wrongFirstStart };
const FAULTS_MAX = 5;

export function drawEpisode(
  seed: number,
  plan: Plan,
  index: number,
): { drawn: FaultClass[]; faults: Faults; random: Prng } {
  const random = Prng.stream(seed, 'episode', index);
  const faults = index === 0 ? FAULTS_AT_INSTALL : FAULTS;
  const classes = plan.singleFault ? [] : plan.classes.filter(name => name in faults);
  const length =
    classes.length === 0 ? 0 : index === 0 ? random.below(2) : random.between(1, FAULTS_MAX);
  const drawn = Array.from({ length }, () => random.pick(classes));
  return { drawn, faults, random };
}

export class Episodes {
  readonly records: FaultRecord[] = [];
  readonly #target: FaultTarget;
  readonly #only: readonly number[] | undefined;

  constructor(target: FaultTarget, only: readonly number[] | undefined) {
    this.#target = target;
    this.#only = only;
  }

  /** Episode 0 is the installation. Resolves when the last fault is over. */
  async run(index: number): Promise<Episode> {
    const { context } = this.#target.platform;
    const { seed, plan } = context;
    const { drawn, faults, random } = drawEpisode(seed, plan, index);
    const episode: Episode = { drawn, struck: [], pending: new Set(), checks: [] };
    const running: (Promise<void> | void)[] = [];
    for (const [i, name] of drawn.entries()) {
      const number = 10 * index + i + 1;
      if (this.#only?.includes(number) !== false)
        running.push(this.#strike(episode, number, name, faults[name]!));
      await sleep(context, random.below(2 * plan.faultEveryMs));
    }
    await Promise.all([
      ...running,
      sleep(context, drawn.length === 0 && index > 0 ? plan.faultEveryMs : 0),
    ]);
    return episode;
  }

  /** Runs `restoreOnPurpose` after the episode, if the seed has it there. Resolves to whether it did. */
  async restoreAfter(index: number): Promise<boolean> {
    const { seed, plan } = this.#target.platform.context;
    const name = 'restoreOnPurpose';
    const number = 10 * index + FAULTS_MAX + 1;
    const isDue = plan.classes.includes(name) && index === Prng.stream(seed, 'restores').below(2);
    if (!isDue || this.#only?.includes(number) === false) return false;
    const episode: Episode = { drawn: [name], struck: [], pending: new Set(), checks: [] };
    await this.#strike(episode, number, name, tryBackups);
    return episode.struck.length > 0;
  }

  /** An episode of one fault, which strikes only this pod. */
  async runOne(name: FaultClass, victim: Pod): Promise<Episode> {
    const episode: Episode = { drawn: [name], victim, struck: [], pending: new Set(), checks: [] };
    if (this.#only?.includes(1) !== false) await this.#strike(episode, 1, name, FAULTS[name]!);
    return episode;
  }

  async #strike(episode: Episode, number: number, name: FaultClass, fault: Fault): Promise<void> {
    const { context } = this.#target.platform;
    const { seed, world, judge } = context;
    const record = (what: string, as = name): void => {
      episode.struck.push(as);
      judge.happened(as);
      context.log('fault', `${number} ${as}: ${what}`);
      this.records.push({ number, timeMs: world.nowMs, class: as, what });
    };
    try {
      await fault({ ...this.#target, episode, record, random: Prng.stream(seed, 'fault', number) });
    } catch (error) {
      unexpected(context)(error);
    }
  }
}
