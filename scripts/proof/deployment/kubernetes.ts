// The life of the example's Deployment on one node of a real Kubernetes.

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseAllDocuments } from 'yaml';
import type { Lab } from '../lab/lab.ts';
import { checkEntry, writeEntry } from './entry.ts';
import { Journal } from './journal.ts';
import { eventually, step, TIMEOUT_SECONDS } from './steps.ts';
import { Traffic } from './traffic.ts';

const WITHOUT_KONTIKI = `
  process.on('SIGTERM', () => process.exit());
  require('node:http').createServer((_, response) => response.end('{}')).listen(3000);`;
const CRASHING = { command: ['node', '-e', "throw new Error('a setting is missing')"] };
const WRONG_SECRET = {
  env: [{ name: 'SECRET', value: 'not the secret of the others', valueFrom: null }],
};
/** The peers' Service lists this pod, but its container never starts. */
const STUCK_POD = {
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name: 'stuck', labels: { app: 'orders' } },
  spec: { containers: [{ name: 'orders', image: 'orders:missing', imagePullPolicy: 'Never' }] },
};

export async function liveOnKubernetes(lab: Lab, example: string) {
  const orders = new Orders(lab, join(example, 'deployment.yaml'));
  const { origin, journal } = await step('a release without Kontiki', () => orders.install());
  const run = (command: readonly string[]) => lab.run(command);
  const traffic = new Traffic(lab, origin);
  /** Makes a change, and waits until `count` pods work in one cluster that has the entry. */
  const change = (name: string, count: number, work: () => Promise<unknown>) =>
    step(name, async () => {
      await work();
      await orders.rolledOut();
      await journal.settled(count, () => orders.pods());
      await checkEntry(run, origin);
    });
  const scale = (count: number) => change(`scale to ${count}`, count, () => orders.scale(count));

  await traffic.during(async () => {
    await change('the first release with Kontiki', 3, async () => {
      await orders.apply();
      await orders.rolledOut();
      await journal.settled(3, () => orders.pods());
      await writeEntry(run, origin);
    });
    for (const count of [1, 2, 5, 20, 2]) await scale(count);
  });
  await step('scale to 0', () => orders.scaleToZero());
  await scale(3);
  await traffic.during(async () => {
    await change('a release that crashes, and its rollback', 3, async () => {
      await orders.release(CRASHING);
      await orders.someContainerWaits('CrashLoopBackOff');
      await orders.rollBack();
    });
    await change('a rolling restart beside a pod that cannot start', 3, async () => {
      await orders.create(STUCK_POD);
      await orders.someContainerWaits('ErrImageNeverPull');
      await orders.restart();
    });
  });
  await step('scale to 0 beside that pod', () => orders.scaleToZero());
  await scale(2);
  await traffic.during(
    () => change('a release with another secret', 2, () => orders.release(WRONG_SECRET)),
    { mayLackLeader: true },
  );
  return { ...traffic.judge(), ...journal.judge() };
}

/** The example's objects in the API server. */
class Orders {
  readonly #lab: Lab;
  readonly #file: string;

  constructor(lab: Lab, file: string) {
    this.#lab = lab;
    this.#file = file;
  }

  /** Creates the Deployment and its HTTP Service as they were before the team added Kontiki. */
  async install(): Promise<{ origin: string; journal: Journal }> {
    const secret = `--from-literal=secret=${randomBytes(32).toString('hex')}`;
    await this.#kubectl('create', 'secret', 'generic', 'orders', secret);
    const documents = parseAllDocuments(readFileSync(this.#file, 'utf8'));
    const [, service, claim, deployment] = documents.map(document => document.toJS());
    const [container] = deployment.spec.template.spec.containers;
    container.command = ['node', '-e', WITHOUT_KONTIKI];
    for (const object of [service, claim, deployment]) await this.create(object);
    await this.rolledOut();
    const address = await this.#get('service/orders', '{.spec.clusterIP}');
    // Only a node translates the address of a Service.
    await this.#lab.run(['ip', 'route', 'add', address, 'via', '10.77.0.11']);
    const volume = await this.#get('pvc/orders-checkpoint', '{.spec.volumeName}');
    const journal = new Journal(join(this.#lab.directory, 'volumes', volume));
    return { origin: `http://${address}:3000`, journal };
  }

  create(object: object): Promise<string> {
    return this.#lab.run(['kubectl', 'apply', '-f', '-'], JSON.stringify(object));
  }

  apply(): Promise<string> {
    return this.#kubectl('apply', '--validate=strict', '-f', this.#file);
  }

  release(change: object): Promise<string> {
    const patch = { spec: { template: { spec: { containers: [{ name: 'orders', ...change }] } } } };
    return this.#kubectl('patch', 'deployment/orders', '-p', JSON.stringify(patch));
  }

  rollBack(): Promise<string> {
    return this.#kubectl('rollout', 'undo', 'deployment/orders');
  }

  restart(): Promise<string> {
    return this.#kubectl('rollout', 'restart', 'deployment/orders');
  }

  scale(count: number): Promise<string> {
    return this.#kubectl('scale', 'deployment/orders', `--replicas=${count}`);
  }

  async scaleToZero(): Promise<void> {
    await this.scale(0);
    await eventually('all pods have ended', async () => (await this.pods()).length === 0);
  }

  rolledOut(): Promise<string> {
    return this.#kubectl('rollout', 'status', 'deployment/orders', `--timeout=${TIMEOUT_SECONDS}s`);
  }

  /** The Deployment's pods, including those that are ending. */
  async pods(): Promise<string[]> {
    const names = await this.#get('pods', '{.items[*].metadata.name}');
    return names.split(' ').filter(name => name.startsWith('orders-'));
  }

  async someContainerWaits(reason: string): Promise<void> {
    const path = '{.items[*].status.containerStatuses[*].state.waiting.reason}';
    await eventually(`a container is in ${reason}`, async () => {
      assert.ok((await this.#get('pods', path)).includes(reason));
      return true;
    });
  }

  #get(object: string, path: string): Promise<string> {
    return this.#kubectl('get', object, '-o', `jsonpath=${path}`);
  }

  #kubectl(...args: string[]): Promise<string> {
    return this.#lab.run(['kubectl', ...args]);
  }
}
