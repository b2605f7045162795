// `kontiki run` and the chart of the last release are upgraded, by the manual and under writes.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { build } from 'esbuild';
import { samplesOf } from '../../compat/docs/pages.ts';
import { buildReleased, LAST_RELEASE } from '../../support/released.ts';
import { writeFiles } from '../applications/product.ts';
import { writeReleasedChart } from '../deploy/charts.ts';
import { step } from '../deployment/steps.ts';
import { buildImage, type Lab } from '../lab/lab.ts';
import { startBucket } from './bucket.ts';
import { install } from './projects.ts';
import { Release } from './release.ts';

/** Each seat has a row and an upload, and is listed only with both. */
const SERVER = `
  import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
  import { createServer } from 'node:http';
  import { basename } from 'node:path';
  import { DatabaseSync } from 'node:sqlite';

  const { DATA_DIR, PORT } = process.env;
  const uploadOf = id => DATA_DIR + '/uploads/' + id;
  mkdirSync(uploadOf(''), { recursive: true });
  const db = new DatabaseSync(DATA_DIR + '/data.db', { timeout: 5000 });
  db.exec('CREATE TABLE IF NOT EXISTS seats (id TEXT PRIMARY KEY)');
  createServer(({ method, url }, response) => {
    if (method !== 'PUT') {
      const rows = db.prepare('SELECT id FROM seats').all();
      return response.end(JSON.stringify(rows.filter(({ id }) => existsSync(uploadOf(id)))));
    }
    writeFileSync(uploadOf(basename(url)), url);
    db.prepare('INSERT OR IGNORE INTO seats VALUES (?)').run(basename(url));
    response.end();
  }).listen(PORT);`;

const RELEASED = `RUN chmod +x released/main.mjs && ln -sf /app/released/main.mjs node_modules/.bin/kontiki
`;

/** Both are the manual's usual image. shop:1 has the last release. */
export async function buildUploads(project: string, images: string): Promise<void> {
  const blocks = (language: string) =>
    samplesOf('docs/operate/deploy-with-disks.md', language).map(({ text }) => text);
  const usual = blocks('dockerfile')[0]!;
  writeFiles(project, {
    'package.json': '{ "type": "module" }',
    'server.js': SERVER,
    'values.yaml': blocks('yaml')[1]!,
    '.dockerignore': blocks('gitignore')[0]!,
  });
  install(project, '@aws-sdk/client-s3', 'lmdb');
  writeReleasedChart(join(project, 'released-chart'), 'kontiki-app');
  await build({
    entryPoints: [await buildReleased(LAST_RELEASE, 'cli/main')],
    outfile: join(project, 'released/main.mjs'),
    bundle: true,
    format: 'esm',
    platform: 'node',
    external: ['@aws-sdk/*', 'lmdb'],
    banner: { js: "const require = process.getBuiltinModule('module').createRequire('/app/');" },
  });
  for (const [at, end] of [RELEASED, ''].entries()) {
    writeFiles(project, { Dockerfile: usual + end });
    buildImage(project, `shop:${at + 1}`, images);
  }
}

export async function upgradeUploads(lab: Lab, project: string) {
  using _bucket = startBucket(lab, project);
  using shop = new Release(lab, project, 'shop');
  await step('an install of the last release', async () => {
    const chart = 'node_modules/kontiki/deploy/helm/kontiki-app';
    await shop.manual('--from-env-file=bucket.env');
    await shop.manual('shop-token');
    // The chart of 0.13 has no value `proxies`.
    const values = join(project, 'values.yaml');
    writeFiles(project, {
      'released.yaml': readFileSync(values, 'utf8').replace(/^proxies:.*\n/m, ''),
    });
    await shop.manual(`install shop ${chart} -f values.yaml\n`, {
      [chart]: './released-chart',
      'values.yaml': 'released.yaml',
    });
    await shop.rolledOut();
    await shop.serve();
  });
  await shop.changeUnnoticed('the new release', 3, () => shop.upgrade({ image: 'shop:2' }));
  const { acknowledged, failures } = shop.bookings;
  return { acknowledged: acknowledged.length, failed: failures.length };
}
