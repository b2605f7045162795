// The decisions of the hook of the chart for applications that read the running release.

import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { checkChange } from '../../../deploy/helm/kontiki-app/files/checks.mjs';
import { restartIfDown } from '../../../deploy/helm/kontiki-app/files/restart.mjs';

describe('the check of the values', () => {
  const SETTINGS = { name: 'shop', replicas: 3, image: 'shop:1', volumes: '5Gi', revision: 3 };

  function check(change: object, { isImporting = false, hasStarted = true, status = {} } = {}) {
    const annotations = {
      'kontiki/replicas': '3',
      'kontiki/volumes': '5Gi',
      'kontiki/revision': '2',
    };
    const env = isImporting ? [{ name: 'IMPORT_FROM', value: '/data/import.db' }] : [];
    const live = {
      metadata: { annotations },
      spec: { template: { spec: { containers: [{ name: 'app', image: 'shop:1', env }] } } },
      status: { readyReplicas: 3, ...status },
    };
    return checkChange({ ...SETTINGS, ...change }, live, async () => hasStarted);
  }

  test.each([
    [{ imports: true }, {}, 'would import nothing'],
    [{}, { isImporting: true, hasStarted: false }, 'still waits for its import'],
    [{ volumes: '6Gi' }, {}, 'persistence must stay 5Gi'],
    [{ replicas: 5, image: 'shop:2' }, {}, 'an image that runs already'],
    [{ replicas: 5 }, { status: { updateRevision: 'other' } }, 'wait for that rollout'],
  ])('refuses %j over %j', (change, live, text) =>
    expect(check(change, live)).rejects.toThrow(text),
  );

  test.each([
    ['a rollback to the revision that has imported', { imports: true, revision: 1 }, {}],
    ['an import that stays in the values', { imports: true }, { isImporting: true }],
    ['the first upgrade after an import', {}, { isImporting: true }],
    ['a growth', { replicas: 5 }, {}],
    [
      'any change while no pod is ready',
      { replicas: 5, image: 'shop:2' },
      { status: { readyReplicas: 0 } },
    ],
  ])('allows %s', (_, change, live) => expect(check(change, live)).resolves.toBeUndefined());

  test('refuses an import at an install on old volumes', async () => {
    const install = checkChange({ ...SETTINGS, imports: true }, null, async () => true);
    await expect(install).rejects.toThrow('would import nothing');
  });
});

const at = (minute: number) => `2027-01-31T14:0${minute}:00Z`;
const WAITING = { isNew: false, ready: 'False', revision: 'newest', changedAt: 1, runs: true };

test.each([
  ['pods that import or restore', {}, false],
  ['a corrected Secret', { changedAt: 3 }, true],
  ['corrected values', { isNew: true }, true],
  ['a target that `kubectl set env` has corrected', { revision: 'older' }, true],
  ['pods that crash', { runs: false }, true],
  ['a pod that is ready', { isNew: true, changedAt: 3, ready: 'True' }, false],
])('whether all pods restart: %s', async (_, change, restarts) => {
  const log = vi.spyOn(console, 'log').mockImplementation(() => {});
  onTestFinished(() => log.mockRestore());
  const { isNew, ready, revision, changedAt, runs } = { ...WAITING, ...change };
  const podOf = (isFirst: boolean) => ({
    metadata: { labels: { 'controller-revision-hash': isFirst ? revision : 'newest' } },
    status: {
      conditions: [{ type: 'Ready', status: isFirst ? ready : 'False' }],
      containerStatuses: [{ name: 'app', state: runs ? { running: { startedAt: at(2) } } : {} }],
    },
  });
  let replicas = 3;
  const cluster = {
    pod: async (name: string) => (replicas === 0 ? null : podOf(name === 'shop-0')),
    scale: async (count: number) => void (replicas = count),
  };
  const secret = {
    metadata: { creationTimestamp: at(0), managedFields: [{ time: at(changedAt) }] },
  };
  const sources = async () => [secret, null];
  await restartIfDown('shop', { running: 3, isNew, updateRevision: 'newest', sources }, cluster);
  expect(replicas === 0).toBe(restarts);
});
