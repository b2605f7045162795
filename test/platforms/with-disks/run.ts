// PocketBase under `kontiki run`, with the chart and with Compose, by the manual and under writes.

import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pause } from '../../support/process-wait.ts';
import { replaced } from '../deployment/example.ts';
import { eventually, step } from '../deployment/steps.ts';
import type { Lab } from '../lab/lab.ts';
import { Bookings } from './bookings.ts';
import { startBucket } from './bucket.ts';
import { manualIn } from './manual.ts';
import { OLD_FILE, OLD_SEATS } from './projects.ts';
import { ON_ONE_MACHINE, Release, WITHOUT_WAIT } from './release.ts';

/** The leader stores the writes every three seconds. The rest allows for the upload on a busy machine. */
const BACKUP_LAG_MS = 8000;

export async function liveUnderRun(lab: Lab, project: string) {
  using _bucket = startBucket(lab, project);
  using shop = new Release(lab, project, 'shop');
  const { manual } = shop;
  shop.setValues(ON_ONE_MACHINE);

  await step('an install, and an import', async () => {
    await manual('--from-env-file=bucket.env');
    await manual('shop-token');
    await manual('install shop node_modules/kontiki/deploy/helm/kontiki-app -f values.yaml\n');
    await shop.rolledOut();
    await manual('kubectl cp import.tar');
    await shop.serve();
  });
  const { bookings } = shop;
  await shop.changeUnnoticed('a release with a migration', 3, async () => {
    await shop.upgrade({ image: 'shop:2' });
    assert.ok('price' in (await bookings.rows())[0]!);
  });
  await shop.changeUnnoticed('a release that crashes, and its rollback', 3, async () => {
    const REVISION = await shop.revision();
    await shop.upgrade({ image: 'shop:3' }, WITHOUT_WAIT);
    await eventually('the release has failed', async () => {
      const status = await shop.kontiki('status').catch(error => error.stdout);
      return status.includes('RELEASE_FAILED');
    });
    await bookings.check();
    const images = '-o=jsonpath={..spec.containers[0].image}';
    assert.equal(await shop.kubectl('get', 'pods', 'shop-0', 'shop-1', images), 'shop:2 shop:2');
    await manual('helm rollback shop', { REVISION });
  });
  for (const pod of ['shop-0', 'shop-1', 'shop-2']) {
    await shop.changeUnnoticed(`${pod} and its volume are deleted`, 3, () =>
      manual('pvc data-shop-1 --wait', { 'shop-1': pod }),
    );
  }
  await step('back to a time', async () => {
    const before = bookings.acknowledged.length;
    await pause(1000);
    const TIME = new Date().toISOString();
    await pause(2000);
    await bookings.check();
    const later = bookings.acknowledged.at(-1);
    await pause(BACKUP_LAG_MS);
    await manual('export $KONTIKI_BACKUP', { TIME });
    await shop.isHealthy(3);
    await bookings.check([before, bookings.acknowledged.length]);
    assert.ok((await bookings.rows()).every(({ id }) => id !== later));
  });
  await hasOldData(bookings);
  return { acknowledged: bookings.acknowledged.length, afterTheTime: bookings.lost };
}

export async function liveUnderRunOnCompose(lab: Lab, project: string) {
  const manual = manualIn(lab, project, { 'docker compose': 'docker-compose' });
  await step('up, and an import', async () => {
    await manual('run.yaml');
    await manual('docker compose cp import.tar');
  });
  using bookings = new Bookings(lab, 'http://127.0.0.1:8001', 'http://127.0.0.1:8002');
  await bookings.check();
  await step('a release with a migration', async () => {
    const env = join(project, '.env');
    writeFileSync(env, replaced(readFileSync(env, 'utf8'), 'shop:1', 'shop:2'));
    await manual('--wait $node');
    assert.ok('price' in (await bookings.rows())[0]!);
    await bookings.check();
  });
  await hasOldData(bookings);
  await lab.run(['env', '-C', project, 'docker-compose', 'down']);
  return { acknowledged: bookings.acknowledged.length };
}

async function hasOldData(bookings: Bookings): Promise<void> {
  const old = (await bookings.rows()).filter(({ id }) => id!.startsWith('old'));
  assert.equal(old.length, OLD_SEATS);
  assert.equal((await bookings.get(`/files/${OLD_FILE}`)).trim(), OLD_FILE);
}
