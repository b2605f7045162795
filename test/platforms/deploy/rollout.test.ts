// The check of both charts before a rollout, against a model of Kubernetes' controller for a StatefulSet with `Parallel`.

import { beforeEach, expect, test, vi } from 'vitest';
import { guardRollout } from '../../../deploy/helm/kontiki-app/files/rollout.mjs';
import { Prng } from '../../../src/verify/sim/time/prng.ts';

const START_STEPS = 5;

interface Pod {
  revision: string;
  /** The steps until it is ready, if nothing else is wrong. */
  starting: number;
  hasMachine: boolean;
  /** The revision with which this pod crashes. */
  readonly crashesWith: string | null;
}

class StatefulSet {
  partition = 0;
  fewestReady: number;
  readonly pods: Pod[];
  updateRevision: string;

  constructor(pods: readonly Partial<Pod>[]) {
    const healthy = { revision: 'first', starting: 0, hasMachine: true, crashesWith: null };
    this.pods = pods.map(pod => ({ ...healthy, ...pod }));
    this.updateRevision = this.pods.at(-1)!.revision;
    this.fewestReady = this.ready;
  }

  get ready(): number {
    return this.pods.filter(isReady).length;
  }

  pod = async (name: string) => {
    const pod = this.pods[Number(name.at(-1))]!;
    const conditions = [{ type: 'Ready', status: isReady(pod) ? 'True' : 'False' }];
    const labels = { 'controller-revision-hash': pod.revision };
    return { metadata: { labels }, status: { conditions } };
  };

  hold = async (partition: number) => void (this.partition = partition);

  deletePod = async (name: string) => this.#replace(Number(name.at(-1)));

  /** The controller replaces the last outdated pod, unless a later one is not ready. It ignores the earlier ones. */
  step = async () => {
    for (const pod of this.pods) pod.starting = Math.max(0, pod.starting - 1);
    const isOutdated = (pod: Pod) => pod.revision !== this.updateRevision;
    const i = this.pods.findLastIndex(pod => isOutdated(pod) || !isReady(pod));
    if (i >= this.partition && isOutdated(this.pods[i]!)) this.#replace(i);
  };

  /** Resolves to the hook's refusal, or to null after the rollout. Helm needs `delay` steps for its change. */
  async upgrade(revision = 'next', delay = 0): Promise<string | null> {
    const { updateRevision, partition, pods } = this;
    const set = { size: pods.length, currentRevision: 'first', updateRevision, partition };
    try {
      await guardRollout('shop', set, this, this.step);
    } catch (error) {
      return (error as Error).message;
    }
    for (let i = 0; i < delay; i++) await this.step();
    Object.assign(this, { updateRevision: revision, partition: 0 });
    for (let i = 0; i < 10 * START_STEPS; i++) await this.step();
    return null;
  }

  #replace(i: number): void {
    const revision = i < this.partition ? 'first' : this.updateRevision;
    Object.assign(this.pods[i]!, { revision, starting: START_STEPS });
    this.fewestReady = Math.min(this.fewestReady, this.ready);
  }
}

function isReady({ revision, starting, hasMachine, crashesWith }: Pod): boolean {
  return hasMachine && starting === 0 && revision !== crashesWith;
}

beforeEach(() => {
  const log = vi.spyOn(console, 'log').mockImplementation(() => {});
  return () => log.mockRestore();
});

test('no upgrade that the hook allows takes away a majority that was there', async () => {
  const outcomes = { allowed: 0, refused: 0 };
  for (let seed = 1; seed <= 1000; seed++) {
    const prng = new Prng(seed);
    const size = 3 + prng.below(7);
    const firstUpdated = prng.chance(0.5) ? size : prng.below(size);
    const set = new StatefulSet(
      Array.from({ length: size }, (_, i) => ({
        revision: i < firstUpdated ? 'first' : 'second',
        starting: prng.chance(0.1) ? 1 + prng.below(60) : 0,
        hasMachine: prng.chance(0.9),
        crashesWith: prng.chance(0.3) ? prng.pick(['first', 'second', 'next']) : null,
      })),
    );
    if (2 * set.ready <= size) continue;
    const refusal = await set.upgrade(
      prng.chance(0.3) ? 'first' : 'next',
      prng.below(2 * START_STEPS),
    );
    outcomes[refusal === null ? 'allowed' : 'refused']++;
    if (refusal === null) expect(2 * set.fewestReady, `seed ${seed}`).toBeGreaterThan(size);
    else expect(set.partition, `seed ${seed}`).toBe(0);
  }
  expect(Math.min(outcomes.allowed, outcomes.refused)).toBeGreaterThan(50);
});

test.each([0, 1, 2])('a release that crashes in pod %i can be repaired', async crashing => {
  for (const repair of ['first', 'next']) {
    const set = new StatefulSet(
      [0, 1, 2].map(i => ({
        revision: i < crashing ? 'first' : 'second',
        crashesWith: i === crashing ? 'second' : null,
      })),
    );
    expect(await set.upgrade(repair)).toBeNull();
    expect(set.pods.map(({ revision }) => revision)).toEqual([repair, repair, repair]);
    expect([set.fewestReady, set.ready]).toEqual([2, 3]);
  }
});

test('a refusal names the pod, and only a pod that the majority needs causes one', async () => {
  const down = { hasMachine: false };
  const upgrade = (...pods: Partial<Pod>[]) => new StatefulSet(pods).upgrade();
  expect(await upgrade(down, {}, {})).toContain('while shop-0 is not ready');
  expect(await upgrade({ starting: 30 }, {}, {})).toBeNull();
  expect(await upgrade(down, {}, {}, {}, {})).toBeNull();
  expect(await upgrade(down, down, down)).toBeNull();
  expect(await upgrade({}, {})).toBeNull();
  expect(await upgrade({})).toBeNull();
});
