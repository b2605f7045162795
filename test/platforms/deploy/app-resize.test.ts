// A resize by the hook of the chart for applications, against a model of the pods and the members.

import { beforeEach, expect, test, vi } from 'vitest';
import { resize } from '../../../deploy/helm/kontiki-app/files/resize.mjs';

const namesOf = (count: number) => Array.from({ length: count }, (_, i) => `shop-${i}`);

class Cluster {
  pods: string[];
  members: string[];
  partition = 0;
  unready: string[] = [];
  /** The number of calls of scale-down that fail. */
  failures = 0;
  readonly removedWhileRunning: string[] = [];
  readonly calls: string[] = [];
  #replicas: number;

  constructor(pods: number, members = pods) {
    this.pods = namesOf(pods);
    this.members = namesOf(members);
    this.#replicas = pods;
  }

  pod = async (name: string) => {
    if (!this.pods.includes(name)) return null;
    const status = this.unready.includes(name) ? 'False' : 'True';
    return { metadata: {}, status: { conditions: [{ type: 'Ready', status }] } };
  };

  scale = async (count: number, partition: number) => {
    this.calls.push(`scale ${count}`);
    this.#replicas = count;
    this.partition = partition;
    if (count > this.pods.length) this.pods = namesOf(count);
  };

  console = async (call: string, args?: { keep: string }) => {
    const row = (name: string) => ({
      name,
      role: 'follower',
      isReachable: this.pods.includes(name),
    });
    if (call === 'cluster') return { members: this.members.map(row) };
    const keep = args!.keep.split(',');
    this.calls.push(`keep ${keep.length}`);
    if (this.failures-- > 0) throw new Error('no leader');
    const removed = this.members.filter(name => !keep.includes(name));
    this.removedWhileRunning.push(...removed.filter(name => this.pods.includes(name)));
    this.members = this.members.filter(name => keep.includes(name));
    return { removed };
  };

  /** One surplus pod ends during each pause of the hook. */
  pause = async () => void (this.pods.length > this.#replicas && this.pods.pop());

  resize(declared: number, wanted: number): Promise<void> {
    return resize('shop', { declared, running: this.#replicas, wanted }, this, this.pause);
  }
}

beforeEach(() => {
  const log = vi.spyOn(console, 'log').mockImplementation(() => {});
  return () => log.mockRestore();
});

test('a shrink removes members only after their pods have ended, and only if a majority stays', async () => {
  for (let from = 2; from <= 9; from++)
    for (let to = 1; to < from; to++) {
      const cluster = new Cluster(from);
      const resizing = cluster.resize(from, to);
      if (2 * to > from) {
        await resizing;
        expect(cluster).toMatchObject({ members: namesOf(to), removedWhileRunning: [] });
        expect(cluster.partition).toBeGreaterThanOrEqual(to);
      } else {
        await expect(resizing).rejects.toThrow(`scale-down --keep ${namesOf(to)} --url`);
        expect(cluster.calls).toEqual([]);
      }
    }
});

test('a refusal names the size in between, if there is one', async () => {
  await expect(new Cluster(5).resize(5, 2)).rejects.toThrow('Shrink to 3 first');
  await expect(new Cluster(2).resize(2, 1)).rejects.not.toThrow('first');
});

test('only a kept pod that is not ready prevents a shrink', async () => {
  const cluster = new Cluster(5);
  cluster.unready = ['shop-1'];
  await expect(cluster.resize(5, 3)).rejects.toThrow('shop-1 is not ready');
  expect(cluster.calls).toEqual([]);
  cluster.unready = ['shop-4'];
  await cluster.resize(5, 3);
  expect(cluster.members).toEqual(namesOf(3));
});

test('a shrink goes on after the command by hand, and after an interruption', async () => {
  const byHand = new Cluster(3, 1);
  await byHand.resize(3, 1);
  expect(byHand.pods).toEqual(['shop-0']);
  const interrupted = new Cluster(3, 5);
  await interrupted.resize(5, 3);
  expect(interrupted.members).toEqual(namesOf(3));
});

test('a removal is retried, and the pods start again if it keeps failing', async () => {
  const cluster = new Cluster(5);
  cluster.failures = Number.POSITIVE_INFINITY;
  await expect(cluster.resize(5, 3)).rejects.toThrow('the 5 pods start again: no leader');
  expect(cluster).toMatchObject({ pods: namesOf(5), partition: 0 });
  expect(cluster.calls.at(-1)).toBe('keep 5');
  cluster.failures = 3;
  await cluster.resize(5, 3);
  expect(cluster.members).toEqual(namesOf(3));
});

test.each([
  ['a deploy', 3, 3, 3, []],
  ['a growth', 3, 3, 5, ['keep 5']],
  ['the return from an interrupted shrink', 3, 5, 5, ['keep 5']],
])('%s does not depend on the cluster', async (_, pods, declared, wanted, calls) => {
  const cluster = new Cluster(pods, declared);
  cluster.unready = namesOf(pods);
  cluster.failures = Number.POSITIVE_INFINITY;
  await cluster.resize(declared, wanted);
  expect(cluster.calls).toEqual(calls);
});
