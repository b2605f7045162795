// A chart's cluster with one file, in the layout of 0.12, gains a folder by the manual and under writes.
// test/compat/released/run.waiting.test.ts has the step before, from the program of 0.12 to --file-only.

import { samplesOf } from '../../compat/docs/pages.ts';
import { writeFiles } from '../applications/product.ts';
import { replaced } from '../deployment/example.ts';
import { eventually, step } from '../deployment/steps.ts';
import { buildImage, type Lab } from '../lab/lab.ts';
import { startBucket } from './bucket.ts';
import { manualIn } from './manual.ts';
import { install } from './projects.ts';
import { Release } from './release.ts';

const PAGE = 'operate/deploy-run';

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

const FILE_ONLY = `ENV DATA_DIR=/data
CMD ["kontiki", "run", "--file", "/data/data.db", "--file-only", "--ready", "/health", "--", "node", "server.js"]
`;

/** shop:1 has --file-only, shop:2 gains the folder, and shop:3 is the manual's usual image. */
export function buildUploads(project: string, images: string): void {
  const blocks = (language: string, page = PAGE) =>
    samplesOf(`docs/${page}.md`, language).map(({ text }) => text);
  const [usual, , gain] = blocks('dockerfile') as [string, string, string];
  writeFiles(project, {
    'package.json': '{ "type": "module" }',
    'server.js': SERVER,
    'values.yaml': blocks('yaml')[0]!,
    '.dockerignore': blocks('gitignore', 'operate/deploy-with-disks')[0]!,
  });
  install(project, '@aws-sdk/client-s3');
  for (const [at, end] of [FILE_ONLY, gain, ''].entries()) {
    writeFiles(project, { Dockerfile: usual + end });
    buildImage(project, `shop:${at + 1}`, images);
  }
}

export async function gainFolder(lab: Lab, project: string) {
  using _bucket = startBucket(lab, project);
  using shop = new Release(lab, project, 'shop');
  const ofRun = manualIn(lab, project, {}, [PAGE]);
  await step('an install with one file, whose application moves to the first pod', async () => {
    await shop.manual('--from-env-file=bucket.env');
    await ofRun('shop-token');
    await shop.manual('install shop node_modules/kontiki/deploy/helm/kontiki-app -f values.yaml\n');
    await shop.rolledOut();
    await ofRun('transfer-leader');
    await shop.serve();
  });
  const stale = '/data/uploads/stale';
  await shop.kubectl('exec', 'shop-1', '--', 'sh', '-ec', `mkdir -p /data/uploads; : >${stale}`);
  await shop.change('the folder is gained', 3, async () => {
    await shop.upgrade({ image: 'shop:2' });
    const aside = replaced(stale, '/data', '/data/app.kontiki/found-*');
    const remove = `ls ${aside} && rm -r /data/app.kontiki/found-*`;
    await eventually('the stale file is set aside', () =>
      shop.kubectl('exec', 'shop-1', '--', 'sh', '-c', remove).catch(() => null),
    );
  });
  await shop.changeUnnoticed('a release without --files-from', 3, () =>
    shop.upgrade({ image: 'shop:3' }),
  );
  const { acknowledged, failures } = shop.bookings;
  return { acknowledged: acknowledged.length, failed: failures.length };
}
