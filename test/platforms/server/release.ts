// One release of the chart, named kontiki, in a namespace of its own that enforces the restricted Pod Security Standard.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { packageJson, root } from '../../../scripts/lib.mjs';
import { PLAIN_VALUES } from '../deploy/charts.ts';
import { eventually, TIMEOUT_SECONDS } from '../deployment/steps.ts';
import type { Lab } from '../lab/lab.ts';
import { Writes } from './writes.ts';

export const CHART = join(root, 'deploy/helm/kontiki');
export const IMAGE = `kontiki:${packageJson().version}`;
const TIMEOUT = `--timeout=${TIMEOUT_SECONDS}s`;
const MEMBERS = '--selector=app.kubernetes.io/component=server';
/** The log in the volume outlives its pod, for the study of a failure. */
const LOG_FILE = '--set-json=extraArgs=["--log-outputs=stderr,/data/log"]';

interface Status {
  readonly clusterId: string;
  readonly members: readonly { readonly name: string; readonly role: string }[];
}

export class Release {
  readonly lab: Lab;
  readonly namespace: string;

  static async inNewNamespace(lab: Lab, namespace: string): Promise<Release> {
    const labels = { 'pod-security.kubernetes.io/enforce': 'restricted' };
    const release = new Release(lab, namespace);
    await release.apply({
      apiVersion: 'v1',
      kind: 'Namespace',
      metadata: { name: namespace, labels },
    });
    await release.kubectl('wait', '--for=create', 'serviceaccount/default', TIMEOUT);
    return release;
  }

  constructor(lab: Lab, namespace: string) {
    this.lab = lab;
    this.namespace = namespace;
  }

  kubectl(...args: string[]): Promise<string> {
    return this.lab.run(['kubectl', '-n', this.namespace, ...args]);
  }

  helm(verb: string, ...args: string[]): Promise<string> {
    return this.lab.run(['helm', '-n', this.namespace, verb, 'kontiki', ...args, TIMEOUT]);
  }

  apply(object: object): Promise<string> {
    return this.lab.run(['kubectl', '-n', this.namespace, 'apply', '-f-'], JSON.stringify(object));
  }

  get(object: string, path: string): Promise<string> {
    return this.kubectl('get', object, '-o', `jsonpath=${path}`);
  }

  /** Runs the command line in a member's pod. */
  kontiki(...args: string[]): Promise<string> {
    return this.kubectl('exec', 'kontiki-0', '--', 'kontiki', ...args);
  }

  install(...args: string[]): Promise<string> {
    return this.helm('install', CHART, '--wait', PLAIN_VALUES, LOG_FILE, ...args);
  }

  upgrade(...settings: string[]): Promise<string> {
    return this.helm('upgrade', CHART, '--wait', '--reuse-values', `--set=${settings.join(',')}`);
  }

  upgradeWithoutWaiting(setting: string): Promise<string> {
    return this.helm('upgrade', CHART, '--reuse-values', `--set=${setting}`);
  }

  async uninstall(): Promise<void> {
    await this.helm('uninstall', '--wait');
    await this.kubectl('delete', 'pods', '--all');
  }

  /** Waits until exactly `size` pods exist, are current and ready, and are the healthy voters of the cluster. */
  async healthy(size = 3): Promise<Status> {
    const names = Array.from({ length: size }, (_, i) => `kontiki-${i}`);
    await this.kubectl('rollout', 'status', 'statefulset/kontiki', TIMEOUT);
    return eventually(`${size} members are healthy`, async () => {
      assert.deepEqual(await this.readyPods(), names);
      const status: Status = JSON.parse(await this.kontiki('status', '-o', 'json'));
      assert.deepEqual(status.members.map(member => member.name).sort(), names);
      assert.ok(status.members.every(({ role }) => role === 'leader' || role === 'follower'));
      return status;
    });
  }

  async readyPods(): Promise<string[]> {
    const { items } = JSON.parse(await this.kubectl('get', 'pods', MEMBERS, '-o', 'json'));
    type Pod = { metadata: { name: string }; status: { containerStatuses?: { ready: boolean }[] } };
    return (items as Pod[])
      .filter(pod => pod.status.containerStatuses?.[0]?.ready)
      .map(pod => pod.metadata.name);
  }

  async leader(): Promise<string> {
    return (await this.healthy()).members.find(member => member.role === 'leader')!.name;
  }

  /** The directory on this machine behind a claim. */
  async volume(claim: string): Promise<string> {
    return join(
      this.lab.directory,
      'volumes',
      await this.get(`pvc/${claim}`, '{.spec.volumeName}'),
    );
  }

  /** Deletes the pods with their volumes, and waits until their successors run. */
  async loseVolumes(...pods: string[]): Promise<void> {
    const claims = pods.map(pod => `data-${pod}`);
    const before = await Promise.all(claims.map(claim => this.volume(claim)));
    await this.kubectl('delete', 'pvc', '--wait=false', ...claims);
    await this.kubectl('delete', 'pod', ...pods);
    for (const [i, pod] of pods.entries()) {
      await eventually(`${pod} runs on a new volume`, async () => {
        assert.equal(await this.get(`pod/${pod}`, '{.status.phase}'), 'Running');
        return (await this.volume(claims[i]!)) !== before[i];
      });
    }
  }

  /** Starts writer.mjs on node1, with the Service's name as its only endpoint. */
  async startWriter(): Promise<Writes> {
    const source = readFileSync(join(import.meta.dirname, 'writer.mjs'), 'utf8');
    const container = {
      name: 'writer',
      image: IMAGE,
      workingDir: '/opt/kontiki',
      command: ['node', '--input-type=module', '-e', source],
      env: [{ name: 'ENDPOINTS', value: 'kontiki:2379' }],
      securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: ['ALL'] } },
    };
    const securityContext = { runAsNonRoot: true, seccompProfile: { type: 'RuntimeDefault' } };
    const spec = {
      nodeName: 'node1',
      restartPolicy: 'Never',
      securityContext,
      containers: [container],
    };
    await this.apply({ apiVersion: 'v1', kind: 'Pod', metadata: { name: 'writer' }, spec });
    await this.kubectl('wait', '--for=condition=Ready', 'pod/writer', TIMEOUT);
    return new Writes(
      () => this.kubectl('logs', 'writer'),
      () => this.kontiki('get', 'w/', '--prefix', '--value-only', '--timeout=60s'),
    );
  }
}
