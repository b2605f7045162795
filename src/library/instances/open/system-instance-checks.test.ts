import { expect, test } from 'vitest';
import { backupDirectory } from '../../stores/system-backup-directory.ts';
import { checkLocalSource, setUpWarning } from './system-instance-checks.ts';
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
  [{ DYNO: 'web.1', KONTIKI_ONE_MACHINE: 'true' }, false, 'KONTIKI_ONE_MACHINE=force'],
  [{ DYNO: 'web.1', KONTIKI_ONE_MACHINE: 'force' }, false, null],
  [{ ...PRODUCTION, KONTIKI_ONE_MACHINE: 'true' }, true, null],
])('localInstances() with %j, in a container: %s, is refused for %s', (env, isContainer, place) => {
  const check = (more: object) => () =>
    checkLocalSource({ instances, ...more }, env, () => isContainer);
  if (place === null) expect(check({})).not.toThrow();
  else expect(check({})).toThrow(place);
  expect(check({ checkpoint: { store } })).not.toThrow();
  expect(check({ instances: () => [] })).not.toThrow();
});

test('anyReplicaCount warns only without a store', () => {
  const warning = (more: object) => setUpWarning(more);
  expect(warning({ anyReplicaCount: true })).toContain('split brain');
  expect(warning({ anyReplicaCount: true, checkpoint: { store } })).toBeNull();
  expect(warning({})).toBeNull();
});
