// The simulated operator reads the servers' typed advice (base/advice), and does only what it says. Of the advice whose
// condition holds, the least destructive kind comes first, and the seed chooses among equals.

import type { Advice } from '../../../../core/base/advice/advice.ts';
import { Prng } from '../../time/prng.ts';
import type { Deployment } from '../platform/deployment.ts';
import type { Pod } from '../platform/pod.ts';
import { adviceAt, awaitsElection, holdsAt } from './observations.ts';
import { finishRollout, PROCEDURES } from './procedures.ts';
import type { Procedure } from './task.ts';

/** Advice is followed once it has applied for this long, so that the servers' automation acts first. */
const PATIENCE_MS = 15_000;
/** Advice of a pod that has not helped after so many attempts is passed over. */
const ATTEMPTS_MAX = 3;
const STUCK_ROLLOUT_MS = 45_000;

interface Sighting {
  readonly key: string;
  readonly pod: Pod;
  readonly advice: Advice;
  readonly sinceMs: number;
}

/** Handles one incident. */
export class Operator {
  readonly #deployment: Deployment;
  readonly #random: Prng;
  readonly #beforeAction: () => void;
  readonly #preferred: string | undefined;
  readonly #attempts = new Map<string, number>();
  #seen: readonly Sighting[] = [];
  #actedAtMs: number;

  /** @param preferred The action that a scenario chooses among equals, in the place of the seed. */
  constructor(deployment: Deployment, beforeAction: () => void, preferred?: string) {
    const { seed, world } = deployment.context;
    this.#deployment = deployment;
    this.#beforeAction = beforeAction;
    this.#preferred = preferred;
    this.#random = Prng.stream(seed, 'operator', world.now);
    this.#actedAtMs = world.nowMs;
  }

  /** The time since the last action, or since the incident began. */
  get idleMs(): number {
    return this.#deployment.context.world.nowMs - this.#actedAtMs;
  }

  /** Reads the advice, and takes at most one action. */
  async attend(): Promise<void> {
    const deployment = this.#deployment;
    if (!(await this.#followAny(this.#look())) && !(await this.#finishStuckRollout())) return;
    this.#seen = [];
    this.#actedAtMs = deployment.context.world.nowMs;
  }

  /** Returns the advice that is due. */
  #look(): Sighting[] {
    const { pods, context } = this.#deployment;
    const { nowMs } = context.world;
    this.#seen = pods.flatMap(pod =>
      adviceAt(pod).flatMap(advice => {
        const key = `${advice.action} of ${pod.name}`;
        const earlier = this.#seen.find(one => one.key === key);
        // An election does not restart the wait, because a slow network may cause one every few seconds.
        const applies = holdsAt(pod, advice) || (earlier && awaitsElection(pod, advice));
        return applies ? { key, pod, advice, sinceMs: earlier?.sinceMs ?? nowMs } : [];
      }),
    );
    return this.#seen.filter(
      ({ key, pod, advice, sinceMs }) =>
        holdsAt(pod, advice) &&
        nowMs - sinceMs >= PATIENCE_MS &&
        (this.#attempts.get(key) ?? 0) < ATTEMPTS_MAX,
    );
  }

  async #followAny(due: readonly Sighting[]): Promise<boolean> {
    const rank = ({ advice }: Sighting) => (advice.action === this.#preferred ? 0 : 1);
    for (const procedures of PROCEDURES) {
      for (const one of this.#random.shuffle(due).sort((a, b) => rank(a) - rank(b))) {
        const procedure = procedures[one.advice.action] as Procedure | undefined;
        if (procedure !== undefined && (await this.#follow(one, procedure))) return true;
      }
    }
    return false;
  }

  async #follow({ key, pod, advice }: Sighting, procedure: Procedure): Promise<boolean> {
    const deployment = this.#deployment;
    const alike = this.#seen.filter(one => one.advice.action === advice.action);
    const pods = [...new Set(alike.map(one => one.pod))];
    const work = procedure({ deployment, random: this.#random, pod, pods }, advice);
    if (work === false) return false;
    this.#beforeAction();
    if (!(await work)) return false;
    this.#attempts.set(key, (this.#attempts.get(key) ?? 0) + 1);
    deployment.context.log('operator', `has followed the advice ${key}`);
    deployment.context.judge.mark(`operator.${advice.action}`);
    return true;
  }

  async #finishStuckRollout(): Promise<boolean> {
    const deployment = this.#deployment;
    if (
      this.idleMs < STUCK_ROLLOUT_MS ||
      deployment.pods.some(pod => pod.isReady) ||
      !(await finishRollout({ deployment }))
    )
      return false;
    deployment.context.log('operator', 'has deleted the pods of a stuck rollout');
    return true;
  }
}
