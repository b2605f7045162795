// The life of an application with Knex with the chart, on a real Kubernetes and under writes.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { pause } from '../../support/process-wait.ts';
import { eventually, step } from '../deployment/steps.ts';
import type { Lab } from '../lab/lab.ts';
import { startBucket } from './bucket.ts';
import { OLD_SEATS } from './projects.ts';
import { Release, WITHOUT_WAIT } from './release.ts';

/** The leader stores the writes every three seconds. The rest allows for the upload on a busy machine. */
const BACKUP_LAG_MS = 8000;
const CRASHES = [
  'node',
  '-e',
  "import('./server.js').then(() => { const app = {}; app.lissen(); })",
];

export async function liveAsShop(lab: Lab, project: string) {
  assert.ok(readFileSync(join(project, 'values.yaml'), 'utf8').trim().split('\n').length <= 15);
  using _bucket = startBucket(lab, project);
  using shop = new Release(lab, project, 'shop');
  const { manual } = shop;
  const hasCrashed = (pod: string) =>
    eventually(`${pod} has crashed`, async () => {
      const log = await shop.kubectl('logs', pod, '--previous').catch(() => '');
      return log.includes('app.lissen is not a function');
    });

  await step('an install with an import, and the correction of its bucket', async () => {
    await manual('--from-env-file=bucket.env');
    await manual('VACUUM INTO');
    await manual('--set import=true', { '=true': '=true,backup.bucket=misspelt' });
    await manual('kubectl cp import.db');
    assert.match(await shop.refusal({}), /still waits for its import/);
    await manual('--set import=true');
    await shop.serve();
    assert.match(await manual('grep import.db'), /\b1,?0\d\d rows/);
    await manual('rm /data/import.db');
    assert.match(await manual('kontiki sql '), /knex_migrations/);
  });
  const { bookings } = shop;
  await shop.changeUnnoticed('a release with a migration', 3, async () => {
    await shop.upgrade({ image: 'shop:2' });
    assert.ok('price' in (await bookings.rows())[0]!);
  });
  await shop.changeUnnoticed('a release that crashes, and its rollback', 3, async () => {
    const REVISION = await shop.revision();
    await shop.upgrade({ image: 'shop:3' }, WITHOUT_WAIT);
    await hasCrashed('shop-2');
    await bookings.check();
    assert.match(await shop.refusal({ replicas: 5 }), /wait for that rollout/);
    await manual('helm rollback shop', { REVISION });
    assert.match(await shop.refusal({ replicas: 5 }), /an image that runs already/);
  });
  await shop.changeUnnoticed('a deleted pod', 3, () => shop.kubectl('delete', 'pod', 'shop-0'));
  await shop.changeUnnoticed('a deleted volume', 3, () => manual('pvc data-shop-1 --wait'));
  await shop.changeUnnoticed('five pods', 5, () => shop.upgrade({ image: 'shop:2', replicas: 5 }));
  await shop.changeUnnoticed('three pods', 3, async () => {
    const persistence = { size: '6Gi' };
    assert.match(await shop.refusal({ replicas: 3, persistence }), /persistence must stay/);
    assert.match(
      await shop.refusal({ replicas: 2, persistence: {} }),
      /2 of 5 members are no majority/,
    );
    await shop.upgrade({ replicas: 3 });
    await manual('pvc data-shop-3 data-shop-4');
  });
  await shop.changeUnnoticed('five pods that crash, and the rollback', 3, async () => {
    await shop.upgrade({ command: CRASHES, replicas: 5 }, WITHOUT_WAIT);
    await hasCrashed('shop-4');
    await manual('helm rollback shop', { REVISION: '' });
  });
  await step('a restore after the loss of all volumes', async () => {
    const stored = bookings.acknowledged.length;
    await pause(BACKUP_LAG_MS);
    await shop.freezePods();
    await pause(1000);
    const beforeLoss = bookings.acknowledged.length;
    await manual('kubectl delete pvc -l kontiki/app=shop --wait=false', {
      'delete pod': 'delete pod --grace-period=1',
    });
    await shop.isHealthy(3);
    await bookings.check([stored, beforeLoss]);
  });
  const oldSeats = (await bookings.rows()).filter(({ id }) => id!.startsWith('old'));
  assert.equal(oldSeats.length, OLD_SEATS);
  return { acknowledged: bookings.acknowledged.length, lostAfterBackup: bookings.lost };
}
