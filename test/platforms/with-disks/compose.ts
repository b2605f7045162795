// The application with Knex with Compose, under writes, through an import, a release with a migration and a lost volume.

import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { replaced } from '../deployment/example.ts';
import { step } from '../deployment/steps.ts';
import type { Lab } from '../lab/lab.ts';
import { Bookings } from './bookings.ts';
import { manualIn } from './manual.ts';
import { OLD_SEATS } from './projects.ts';
import { ADMIN_URL } from './release.ts';

export async function liveOnCompose(lab: Lab, project: string) {
  const manual = manualIn(lab, project, { 'docker compose': 'docker-compose' });
  const compose = (...args: string[]) => lab.run(['env', '-C', project, 'docker-compose', ...args]);

  await step('up, with an import', async () => {
    await manual('VACUUM INTO');
    await manual('docker compose create');
    await manual('docker compose cp import.db');
    await manual('--wait\necho "HAS_DATA=true"');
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
  await step('a deleted volume', async () => {
    await compose('down', '--volumes', 'app-0');
    await compose('up', '-d', '--wait');
    await bookings.check();
  });
  const count = "SELECT count(*) FROM seats WHERE id LIKE 'old%'";
  assert.equal(await compose('exec', 'app-0', 'kontiki', 'sql', count, ADMIN_URL), `${OLD_SEATS}`);
  await compose('down');
  return { acknowledged: bookings.acknowledged.length };
}
