import { expect, test } from 'vitest';
import { backupDirectory } from '../../stores/system-backup-directory.ts';
import { setUpWarning } from './system-instance-checks.ts';
import { localInstances } from './system-local-instances.ts';

const instances = localInstances('unused');
const store = backupDirectory('unused');
const PRODUCTION = { NODE_ENV: 'production' };

test.each([
  [{ DYNO: 'web.1' }, false, 'Heroku'],
  [{ KUBERNETES_SERVICE_HOST: 'api' }, true, 'Kubernetes'],
  [{ KUBERNETES_SERVICE_HOST: 'api', NODE_ENV: 'test' }, true, null],
  [{ KUBERNETES_SERVICE_HOST: 'api', CI: 'true' }, true, null],
  [{ ...PRODUCTION, K_SERVICE: 'orders', CI: 'true' }, false, 'Cloud Run'],
  [PRODUCTION, true, 'a container'],
  [PRODUCTION, false, null],
  [{}, true, null],
])('localInstances() with %j, in a container: %s, warns of %s', (env, isContainer, place) => {
  const warning = (more: object) => setUpWarning({ instances, ...more }, env, () => isContainer);
  expect(warning({})).toEqual(place && expect.stringContaining(place));
  expect(warning({ checkpoint: { store } })).toBeNull();
  expect(warning({ instances: () => [] })).toBeNull();
});

test('anyReplicaCount and a store warn only without a lease', () => {
  const warning = (more: object) => setUpWarning({ instances: [], ...more }, {});
  expect(warning({ anyReplicaCount: true })).toContain('split brain');
  expect(warning({ anyReplicaCount: true, checkpoint: { store } })).toBeNull();
  expect(warning({ checkpoint: { store: { save: store.save, load: store.load } } })).toContain(
    'saveLease()',
  );
});
