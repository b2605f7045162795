// The life of the example's Deployment on three nodes of a real Kubernetes.

import { join } from 'node:path';
import type { Lab } from '../lab/lab.ts';
import { checkEntry, storedWrites, writeEntry } from './entry.ts';
import { cutOffNode, deleteAllPods, killPod, rejectPeerPort } from './faults.ts';
import { Orders } from './orders.ts';
import { step } from './steps.ts';
import { Traffic } from './traffic.ts';

/** In the order in which they run, after the first release. Each works without the others. */
export const STEPS = [
  'killed-pod',
  'cut-off-node',
  'rejected-port',
  'two-replicas',
  'one-replica',
  'scale',
  'crashing-release',
  'stuck-pod',
  'secret',
] as const;

const CRASHING = { command: ['node', '-e', "throw new Error('a setting is missing')"] };
const WRONG_SECRET = {
  env: [{ name: 'KONTIKI_SECRET', value: 'not the secret of the others', valueFrom: null }],
};
/** The peers' Service lists this pod, but its container never starts. */
const STUCK_POD = {
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name: 'stuck', labels: { app: 'orders' } },
  spec: { containers: [{ name: 'orders', image: 'orders:missing', imagePullPolicy: 'Never' }] },
};

export async function liveOnKubernetes(lab: Lab, example: string, chosen: readonly string[]) {
  const orders = new Orders(lab, join(example, 'deployment.yaml'));
  const { origin, journal } = await step('a release without Kontiki', () => orders.install());
  const run = (command: readonly string[]) => lab.run(command);
  const traffic = new Traffic(lab, origin);
  /** Makes a change, and waits until `count` pods work in one cluster that has the entry and the pods' writes. */
  const change = (name: string, count: number, work: () => Promise<unknown>) =>
    step(name, async () => {
      await work();
      await orders.rolledOut();
      await journal.settled(count, () => orders.pods());
      await checkEntry(run, origin);
      await journal.checkWrites(() => storedWrites(run, origin));
      journal.judge();
    });
  const scale = (count: number) => change(`scale to ${count}`, count, () => orders.scale(count));

  const service = { lab, orders, journal };
  const withFew = async (count: number) => {
    await scale(count);
    await traffic.during(() => change('a rollout', count, () => orders.restart()));
    await change('a forced deletion of all pods', count, () => deleteAllPods(service));
    await change('a cut-off node', count, () => cutOffNode(service));
  };
  const steps: Record<(typeof STEPS)[number], () => Promise<void>> = {
    'killed-pod': () => change('a killed pod', 3, () => killPod(service)),
    'cut-off-node': () => change('a cut-off node', 3, () => cutOffNode(service)),
    'rejected-port': () => change('a rejected peer port', 3, () => rejectPeerPort(service)),
    'two-replicas': () => withFew(2),
    'one-replica': () => withFew(1),
    async scale() {
      await traffic.during(async () => {
        for (const count of [1, 2, 5, 20, 2]) await scale(count);
      });
      await step('scale to 0', () => orders.scaleToZero());
      await scale(3);
    },
    'crashing-release': () =>
      traffic.during(() =>
        change('a release that crashes, and its rollback', 3, async () => {
          await orders.release(CRASHING);
          await orders.someContainerWaits('CrashLoopBackOff');
          await orders.rollBack();
        }),
      ),
    async 'stuck-pod'() {
      await traffic.during(() =>
        change('a rolling restart beside a pod that cannot start', 3, async () => {
          await orders.create(STUCK_POD);
          await orders.someContainerWaits('ErrImageNeverPull');
          await orders.restart();
        }),
      );
      await step('scale to 0 beside that pod', () => orders.scaleToZero());
      await scale(2);
    },
    async secret() {
      const { length } = await orders.pods();
      await traffic.during(
        () => change('a release with another secret', length, () => orders.release(WRONG_SECRET)),
        { mayLackLeader: true },
      );
    },
  };

  await traffic.during(() =>
    change('the first release with Kontiki', 3, async () => {
      await orders.apply();
      await orders.rolledOut();
      await journal.settled(3, () => orders.pods());
      await writeEntry(run, origin);
    }),
  );
  for (const name of STEPS) if (chosen.includes(name)) await steps[name]();
  return { ...traffic.judge(), ...journal.judge() };
}
