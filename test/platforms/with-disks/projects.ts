// The applications, each with the images of its releases. All book seats.

import { execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../../../scripts/lib.mjs';
import { samplesOf, sharedFiles } from '../../compat/docs/pages.ts';
import { replaced } from '../deployment/example.ts';
import { buildImage } from '../lab/lab.ts';

export const OLD_SEATS = 1000;
/** The name and the text of a file in PocketBase's folder. */
export const OLD_FILE = 'old-upload';

const SEED = `
  import knex from 'knex';

  const db = knex({ client: 'better-sqlite3', connection: { filename: 'data.db' }, useNullAsDefault: true });
  await db.migrate.latest();
  await db.batchInsert('seats', Array.from({ length: ${OLD_SEATS} }, (_, i) => ({ id: 'old' + i, owner: 'Bo' })), 100);
  await db.destroy();`;

const SERVER = `
  import express from 'express';
  import { serveRequests } from 'kontiki/app';
  import { node } from './cluster.js';

  await serveRequests(node);
  const { db } = await import('./db.js');
  const app = express().use(express.text());
  app.get('/seats', async (_, response) => response.json(await db('seats')));
  app.put('/seats/:id', async ({ params: { id }, body }, response) =>
    response.json(await db('seats').insert({ id, owner: body }).onConflict().ignore()));
  app.listen(process.env.PORT);`;

const migration = (up: string) => `export const up = db => ${up}; export const down = () => {};`;
const CREATE = "db.schema.createTable('seats', t => (t.text('id').primary(), t.text('owner')))";
/** Knex rebuilds the table for the second change. */
const ALTER = `db.schema.alterTable('seats', t => (t.integer('price'), t.text('owner').notNullable().alter()))`;

/** An Express and Knex application with a database. shop:2 has a migration, and shop:3 crashes once it has joined. */
export function buildShop(project: string, images: string): void {
  const write = (name: string, text: string) => writeFileSync(join(project, name), text);
  mkdirSync(join(project, 'migrations'), { recursive: true });
  write('package.json', '{ "type": "module" }');
  write('server.js', SERVER);
  write('seed.js', SEED);
  write('migrations/1.js', migration(CREATE));
  install(project, 'express@5', 'knex@3.3', 'better-sqlite3@13', '@aws-sdk/client-s3');
  execFileSync(process.execPath, ['seed.js'], { cwd: project });

  write('backups.mjs', sharedFiles()['backups.mjs']!);
  const recipes = samplesOf('docs/guide/orms.md', 'js');
  const blocks = [
    recipes.find(({ text }) => text.startsWith('// cluster.js'))!,
    recipes.find(({ text }) => text.startsWith('// db.js') && text.includes('knexClient('))!,
    ...samplesOf('docs/guide/web-app.md', 'dockerfile'),
    ...samplesOf('docs/operate/deploy-with-disks.md', 'gitignore', 'yaml').slice(0, 2),
  ];
  for (const { text } of blocks) write(/^\S+ (\S+)/.exec(text)![1]!, text);
  buildImage(project, 'shop:1', images);
  write('migrations/2.js', migration(ALTER));
  buildImage(project, 'shop:2', images);
  write('server.js', replaced(SERVER, 'app.listen(', 'app.lissen('));
  buildImage(project, 'shop:3', images);
}

/** The example. seats:2 has a migration. */
export function buildSeats(project: string, images: string): void {
  cpSync(join(root, 'examples', 'seats'), project, { recursive: true });
  install(project, 'express', 'drizzle-orm', '@libsql/client', '@aws-sdk/client-s3', 'drizzle-kit');
  buildImage(project, 'seats:1', images);
  const file = join(project, 'schema.mjs');
  writeFileSync(file, replaced(readFileSync(file, 'utf8'), 'owner:', 'price: integer(), owner:'));
  const generate = ['drizzle-kit', 'generate', '--dialect', 'sqlite', '--schema', 'schema.mjs'];
  execFileSync('npx', generate, { cwd: project });
  buildImage(project, 'seats:2', images);
}

/** PocketBase under `kontiki run`, with a data folder. shop:2 has a migration, and shop:3 one that fails after it has dropped the table. */
export function buildPocketBase(project: string, images: string): void {
  const write = (name: string, text: string) => writeFileSync(join(project, name), text);
  const run = (program: string, ...args: string[]) =>
    execFileSync(program, args, { cwd: project, env: { ...process.env, CGO_ENABLED: '0' } });
  cpSync(join(import.meta.dirname, 'pocketbase'), project, { recursive: true });
  write('package.json', '{}');
  install(project, '@aws-sdk/client-s3');
  const [, dockerfile] = samplesOf('docs/operate/deploy-with-disks.md', 'dockerfile');
  write('Dockerfile', dockerfile!.text);
  write('values.yaml', samplesOf('docs/operate/deploy-with-disks.md', 'yaml')[1]!.text);
  write('.dockerignore', samplesOf('docs/operate/deploy-with-disks.md', 'gitignore')[0]!.text);
  for (const release of [1, 2, 3]) {
    run('go', 'build', `-ldflags=-s -X main.release=${release}`, '-o', 'pocketbase');
    if (release === 1) run('./pocketbase', 'seed', `${OLD_SEATS}`, '--dir', 'data');
    buildImage(project, `shop:${release}`, images);
  }
  mkdirSync(join(project, 'data/storage'));
  write(`data/storage/${OLD_FILE}`, OLD_FILE);
}

export function install(project: string, ...packages: string[]): void {
  const npm = (...args: string[]) =>
    execFileSync('npm', [...args, '--silent', '--ignore-scripts'], { cwd: project }).toString();
  const tarball = npm('pack', root).trim().split('\n').at(-1);
  npm('install', '--prefix', '.', '--no-audit', ...packages, `./${tarball}`);
}
