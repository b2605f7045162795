// The chart installed as a subchart, and by a tool that applies the output of `helm template`.

import assert from 'node:assert/strict';
import { join } from 'node:path';
import { packageJson } from '../../../scripts/lib.mjs';
import { PLAIN, PLAIN_VALUES, writeParentChart, writeReleasedChart } from '../deploy/charts.ts';
import { eventually, TIMEOUT_SECONDS } from '../deployment/steps.ts';
import type { Lab } from '../lab/lab.ts';
import { CHART, Release } from './release.ts';

/** Upgrades the last release's chart with two aliases, of which one has the default name. */
export async function aliases(lab: Lab): Promise<void> {
  const release = await Release.inNewNamespace(lab, 'aliases');
  const image = { tag: packageJson().version };
  const values = {
    config: { ...PLAIN, image, replicas: 3, backup: { enabled: true } },
    locks: { ...PLAIN, image, replicas: 1, fullnameOverride: 'locks' },
  };
  const released = writeReleasedChart(join(lab.directory, 'released-chart'));
  const oldParent = writeParentChart(join(lab.directory, 'old-parent'), released, values);
  const newParent = writeParentChart(join(lab.directory, 'new-parent'), CHART, values);
  const podsBehind = async (service: string): Promise<string> => {
    const selector = `--selector=kubernetes.io/service-name=${service}`;
    const names = await release.kubectl(
      'get',
      'endpointslices',
      selector,
      '-o=jsonpath={..targetRef.name}',
    );
    return names.split(' ').sort().join(' ');
  };

  await release.helm('install', oldParent, '--wait');
  await release.kontiki('put', 'greeting', 'hello', '--timeout=60s');
  assert.equal(await podsBehind('locks'), 'locks-0');
  await release.helm('upgrade', newParent, '--set=locks.backup.enabled=true');
  await release.kubectl('rollout', 'status', 'statefulset', `--timeout=${TIMEOUT_SECONDS}s`);
  for (const suffix of ['', '-peers']) {
    assert.equal(await podsBehind(`kontiki${suffix}`), 'kontiki-0 kontiki-1 kontiki-2');
    assert.equal(await podsBehind(`locks${suffix}`), 'locks-0');
  }
  assert.equal(await release.kontiki('get', 'greeting', '--value-only', '--timeout=60s'), 'hello');
  const size = '{.spec.resources.requests.storage}';
  assert.equal(await release.get('pvc/kontiki-backups', size), '60Gi');
  assert.equal(await release.get('pvc/locks-backups', size), '60Gi');
  await release.uninstall();
}

/** Syncs twice, with ids such as OpenShift assigns. Root can still sign in at a restarted pod. */
export async function syncs(lab: Lab): Promise<void> {
  const release = await Release.inNewNamespace(lab, 'syncs');
  const ids = { runAsUser: 1_000_650_000, runAsGroup: 0, fsGroup: 1_000_650_000 };
  const values = [
    PLAIN_VALUES,
    '--set=replicas=1,auth.enabled=true',
    `--set-json=podSecurityContext=${JSON.stringify(ids)}`,
  ];
  const sync = async (): Promise<string> => {
    const objects = await release.helm('template', CHART, '--skip-tests', ...values);
    await lab.run(['kubectl', 'apply', '-f-'], objects);
    await release.kubectl(
      'wait',
      '--for=condition=Complete',
      'jobs',
      '--all',
      `--timeout=${TIMEOUT_SECONDS}s`,
    );
    await release.kubectl('delete', 'jobs', '--all');
    await release.healthy(1);
    return release.get('secrets', '{.items[*].data}');
  };
  const secrets = await sync();
  assert.match(secrets, /"secret".*"password"/);
  assert.equal(await sync(), secrets);
  await release.kubectl('delete', 'pod/kontiki-0');
  await eventually('root can write', () => release.kontiki('put', 'greeting', 'hello'));
  await release.kubectl('delete', 'statefulset/kontiki');
}
