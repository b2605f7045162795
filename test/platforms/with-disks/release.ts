// A release of the chart for applications, under steady writes.

import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse, stringify } from 'yaml';
import { eventually, step, TIMEOUT_SECONDS } from '../deployment/steps.ts';
import type { Lab } from '../lab/lab.ts';
import { Bookings } from './bookings.ts';
import { type Manual, manualIn } from './manual.ts';

export const ADMIN_URL = '--url=http://127.0.0.1:3001';
/** The values that the manual gives for a trial on fewer than three machines. */
export const ON_ONE_MACHINE = { spread: { nodes: 'ScheduleAnyway' } };
export const WITHOUT_WAIT = { 'kubectl rollout': '# kubectl rollout' };

export class Release implements Disposable {
  readonly manual: Manual;
  readonly #lab: Lab;
  readonly #name: string;
  readonly #valuesFile: string;
  #bookings: Bookings | null = null;

  constructor(lab: Lab, project: string, name: string) {
    this.#lab = lab;
    this.#name = name;
    this.#valuesFile = join(project, 'values.yaml');
    this.manual = manualIn(lab, project, {
      'rollout status': `rollout status --timeout=${TIMEOUT_SECONDS}s`,
      shop: name,
    });
  }

  get bookings(): Bookings {
    return this.#bookings!;
  }

  kubectl(...args: string[]): Promise<string> {
    return this.#lab.run(['kubectl', ...args]);
  }

  kontiki(...args: string[]): Promise<string> {
    return this.kubectl('exec', `${this.#name}-0`, '--', 'kontiki', ...args, ADMIN_URL);
  }

  setValues(values: object): void {
    const old = parse(readFileSync(this.#valuesFile, 'utf8'));
    writeFileSync(this.#valuesFile, stringify({ ...old, ...values }));
  }

  upgrade(values: object, replacements = {}): Promise<string> {
    this.setValues(values);
    return this.manual('helm upgrade shop', replacements);
  }

  /** Resolves to Helm's message about an upgrade that fails. */
  refusal(values: object): Promise<string> {
    return this.upgrade(values).then(
      () => assert.fail('the upgrade has succeeded'),
      error => error.message,
    );
  }

  /** The revision that runs. A refused upgrade counts as a revision too. */
  async revision(): Promise<string> {
    const history = await this.#lab.run(['helm', 'history', this.#name, '-o=json']);
    const revisions: { revision: number; status: string }[] = JSON.parse(history);
    return `${revisions.findLast(({ status }) => status === 'deployed')!.revision}`;
  }

  async rolledOut(): Promise<void> {
    const timeout = `--timeout=${TIMEOUT_SECONDS}s`;
    await this.kubectl('rollout', 'status', `statefulset/${this.#name}`, timeout);
  }

  /** Waits for the first pods and for the guard, and starts the writes. */
  async serve(): Promise<void> {
    await this.manual('kubectl exec shop-0 -- kontiki backup now');
    const marker = `configmap/${this.#name}-has-data`;
    await this.kubectl('wait', '--for=create', marker, `--timeout=${TIMEOUT_SECONDS}s`);
    const ip = await this.kubectl('get', 'service', this.#name, '-o=jsonpath={.spec.clusterIP}');
    await this.#lab.routeToService(ip);
    this.#bookings = new Bookings(this.#lab, `http://${ip}`);
    await this.#bookings.check();
  }

  async isHealthy(count: number): Promise<void> {
    await eventually(`${count} members are healthy`, async () => {
      const status = await this.kontiki('status').catch(() => '');
      const voters = status.match(/\t(leader|follower)\t/g)?.length;
      return status.startsWith('healthy') && voters === count;
    });
    await this.rolledOut();
  }

  /** A step that loses no write, and ends with `count` members. */
  change(name: string, count: number, work: () => Promise<unknown>): Promise<void> {
    return step(name, async () => {
      await work();
      await this.isHealthy(count);
      await this.bookings.check();
    });
  }

  /** The same, without a failed request. */
  async changeUnnoticed(name: string, count: number, work: () => Promise<unknown>): Promise<void> {
    const before = this.bookings.failures.length;
    await this.change(name, count, work);
    assert.deepEqual(this.bookings.failures.slice(before), [], 'requests have failed');
  }

  /** Stops each pod's processes where they are, so that none can store its last writes. */
  async freezePods(): Promise<void> {
    const path =
      '{range .items[*]}{.spec.nodeName} {.status.containerStatuses[0].containerID},{end}';
    const selector = `-l=kontiki/app=${this.#name}`;
    const places = await this.kubectl('get', 'pods', selector, `-o=jsonpath=${path}`);
    const stop = ['ctr', '-n', 'k8s.io', 'tasks', 'kill', '--signal', 'SIGSTOP'];
    await Promise.all(
      [...places.matchAll(/(\w+) containerd:\/\/(\w+)/g)].map(([, node, container]) =>
        this.#lab.runOnNode(node!, [...stop, container!]),
      ),
    );
  }

  [Symbol.dispose](): void {
    this.#bookings?.[Symbol.dispose]();
  }
}
