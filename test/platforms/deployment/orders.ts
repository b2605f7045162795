// The example's objects in the API server.

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseAllDocuments } from 'yaml';
import type { Lab } from '../lab/lab.ts';
import { Journal } from './journal.ts';
import { eventually, TIMEOUT_SECONDS } from './steps.ts';

const WITHOUT_KONTIKI = `
  process.on('SIGTERM', () => process.exit());
  require('node:http').createServer((_, response) => response.end('{}')).listen(3000);`;

export class Orders {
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
    await this.#lab.routeToService(address);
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

  deleteByForce(pods: readonly string[]): Promise<string> {
    return this.#kubectl('delete', 'pods', ...pods, '--force', '--grace-period=0');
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

  async placeOf(pod: string): Promise<{ node: string; container: string }> {
    const place = await this.#get(
      `pod/${pod}`,
      '{.spec.nodeName} {.status.containerStatuses[0].containerID}',
    );
    const [node, container] = place.split(' containerd://');
    assert.ok(node && container, `${pod} has a container`);
    return { node, container };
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
