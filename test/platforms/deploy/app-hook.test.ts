// The decisions of the hook of the chart for applications that read the running release.

import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { checkChange } from '../../../deploy/helm/kontiki-app/files/checks.mjs';
import { restartUnready } from '../../../deploy/helm/kontiki-app/files/restart.mjs';

describe('the check of the values', () => {
  const SETTINGS = { name: 'shop', replicas: 3, image: 'shop:1', volumes: '5Gi', revision: 3 };
  const EVEN = { whenUnsatisfiable: 'DoNotSchedule' };

  function check(
    change: object,
    { isImporting = false, hasStarted = true, status = {}, placement = {} } = {},
  ) {
    const annotations = {
      'kontiki/replicas': '3',
      'kontiki/volumes': '5Gi',
      'kontiki/revision': '2',
    };
    const env = isImporting ? [{ name: 'IMPORT_FROM', value: '/data/import.db' }] : [];
    const live = {
      metadata: { annotations },
      spec: {
        template: {
          spec: {
            containers: [{ name: 'app', image: 'shop:1', env }],
            topologySpreadConstraints: [
              {
                topologyKey: 'kubernetes.io/hostname',
                whenUnsatisfiable: 'ScheduleAnyway',
                ...placement,
              },
            ],
          },
        },
      },
      status: { readyReplicas: 3, ...status },
    };
    return checkChange({ ...SETTINGS, ...change }, live, async () => hasStarted);
  }

  test.each([
    [{ imports: true }, {}, 'would import nothing'],
    [{}, { isImporting: true, hasStarted: false }, 'still waits for its import'],
    [{ spread: 'auto' }, {}, 'set spread.nodes=ScheduleAnyway'],
    [{ spread: 'auto' }, { placement: EVEN }, 'To keep it, set spread.nodes=DoNotSchedule'],
    [{ volumes: '6Gi' }, {}, 'persistence must stay 5Gi'],
    [{ replicas: 5, image: 'shop:2' }, {}, 'an image that runs already'],
    [{ replicas: 5, launcher: 'runtime:2' }, {}, 'First deploy shop:1 and runtime:2'],
    [{ replicas: 5 }, { status: { updateRevision: 'other' } }, 'wait for that rollout'],
  ])('refuses %j over %j', (change, live, text) =>
    expect(check(change, live)).rejects.toThrow(text),
  );

  test.each([
    ['a rollback to the revision that has imported', { imports: true, revision: 1 }, {}],
    ['an import that stays in the values', { imports: true }, { isImporting: true }],
    ['the first upgrade after an import', {}, { isImporting: true }],
    [
      'the default placement of a new release',
      { spread: 'auto' },
      { placement: { ...EVEN, minDomains: 3 } },
    ],
    ['a chosen placement', { spread: 'DoNotSchedule' }, {}],
    ['a rollback to the default placement', { spread: 'auto', revision: 1 }, {}],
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
const WAITING = { isNew: false, ready: 0, revision: 'newest', changedAt: 1, runs: true };

test.each([
  ['pods that import or restore', {}, []],
  ['a corrected Secret', { changedAt: 3 }, ['all']],
  ['corrected values', { isNew: true }, ['all']],
  ['a target that `kubectl set env` has corrected', { revision: 'older' }, ['all']],
  ['pods that crash', { runs: false }, ['all']],
  ['a rollout that a wrong Secret has stopped', { changedAt: 3, ready: 2 }, ['shop-2']],
  ['a pod that is catching up', { ready: 2 }, []],
  ['unready pods that the majority needs', { changedAt: 3, ready: 1 }, []],
])('the pods that restart: %s', async (_, change, expected) => {
  const log = vi.spyOn(console, 'log').mockImplementation(() => {});
  onTestFinished(() => log.mockRestore());
  const { isNew, ready, revision, changedAt, runs } = { ...WAITING, ...change };
  const podOf = (i: number) => ({
    metadata: { labels: { 'controller-revision-hash': i === 0 ? revision : 'newest' } },
    status: {
      conditions: [{ type: 'Ready', status: i < ready ? 'True' : 'False' }],
      containerStatuses: [{ name: 'app', state: runs ? { running: { startedAt: at(2) } } : {} }],
    },
  });
  const restarted: string[] = [];
  const cluster = {
    pod: async (name: string) => (restarted.includes('all') ? null : podOf(Number(name.at(-1)))),
    deletePod: async (name: string) => void restarted.push(name),
    scale: async () => void restarted.push('all'),
  };
  const secret = {
    metadata: { creationTimestamp: at(0), managedFields: [{ time: at(changedAt) }] },
  };
  const sources = async () => [secret, null];
  const set = { declared: 3, running: 3, updateRevision: 'newest' };
  await restartUnready('shop', { ...set, isNew, sources }, cluster);
  expect(restarted).toEqual(expected);
});
