// An application under `kontiki run`, started by the guide's script and its row of the guide's table. Under writes, the
// active node is killed and frozen, a release is deployed, and all disks are lost. Files and settings change before each.

import assert from 'node:assert/strict';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../../../scripts/lib.mjs';
import type { ClusterReport } from '../../../src/shared/health/report.ts';
import { filesOf, textOf } from '../../compat/docs/pages.ts';
import { signInAt } from '../../support/admin-port.ts';
import { pause, until } from '../../support/process-wait.ts';
import { type ContentDriver, Contents } from './contents.ts';
import { Server, WAIT_MS } from './processes.ts';
import { call, type Product } from './product.ts';

const GUIDE = 'docs/guide/existing-app.md';
const READY = '/_kontiki/ready';
/** The three seconds between two uploads, and the time for one on a busy machine. */
const BACKUP_LAG_MS = 10_000;

/** The pieces of code in each cell of a row, after the first. */
type Cells = [string[], string[], string[], string[], string[]];

export interface Unedited extends Pick<Product, 'name' | 'variables' | 'add' | 'titles'> {
  /** The beginning of its row in the guide. */
  readonly row: string;
  install(folder: string): Promise<void> | void;
  /** Its first release is in the subfolder `earlier`. This query counts its migrations, which the deploy must raise. */
  readonly countMigrations?: string;
  prepare?(
    urls: readonly string[],
    places: { readonly project: string; readonly activeFolder: string },
  ): Promise<void>;
  readonly contents?: ContentDriver;
  /** The application's own backups. A restore may go on after its answer. */
  readonly ownBackups?: Record<
    'create' | 'restore',
    (url: string, name: string) => Promise<unknown>
  >;
  /** Changes what the application caches, through one node. Resolves to the check that another node knows it. */
  change?(url: string): Promise<(url: string) => Promise<void>>;
}

/** The guide's script with the application's last two lines. */
function scriptOf({ row }: Unedited): string {
  const line = textOf(GUIDE)
    .split('\n')
    .find(one => one.startsWith(`| ${row}`))!;
  const [settings, files, ignored, [ready = '/health'], [command]] = line
    .split(' | ')
    .slice(1)
    .map(cell => [...cell.matchAll(/`(.*?)`/g)].map(([, code]) => code!)) as Cells;
  const flags = [
    ...files.map(file => `--file "$DIR/${file}"`),
    ...ignored.map(pattern => `--ignore '${pattern}'`),
    `--ready ${ready}`,
  ];
  const lines = [
    ...filesOf(GUIDE)['node.sh']!.trimEnd().split('\n').slice(0, -2),
    'cd "$RELEASE_DIR"; PATH=$PWD/node_modules/.bin:$PATH',
    ...settings.map(setting => `export ${setting}`),
    `exec kontiki run --dir "$DIR" ${flags.join(' ')} -- ${command}`,
  ];
  return `${lines.join('\n')}\n`;
}

export async function surviveUnderRun(product: Unedited, folder: string): Promise<object> {
  for (const name of ['nodes', 'backups', 'logs'])
    rmSync(join(folder, name), { recursive: true, force: true });
  for (const name of ['backups', 'bin']) mkdirSync(join(folder, name), { recursive: true });
  const launcher = `#!/bin/sh\nexec node "${join(root, 'dist/cli/main.js')}" "$@"\n`;
  writeFileSync(join(folder, 'bin/kontiki'), launcher, { mode: 0o755 });
  writeFileSync(join(folder, 'node.sh'), scriptOf(product));
  const variables = {
    ...product.variables,
    PATH: `${join(folder, 'bin')}:${process.env['PATH']}`,
    KONTIKI_BACKUP: join(folder, 'backups'),
    KONTIKI_RELEASE: 'first',
    RELEASE_DIR: product.countMigrations ? join(folder, 'earlier') : folder,
  };
  const servers = [1, 2, 3].map(n => new Server(folder, n, `sh node.sh ${n}`, variables));
  const urls = servers.map(({ url }) => url);
  const adminOf = (server: Server) => server.url.replace(':800', ':900');
  const active = (among = servers) =>
    until(
      'a node serves',
      async () => {
        for (const server of among) {
          const url = `${adminOf(server)}/_api/cluster`;
          const { application } = await call<ClusterReport>(url, undefined, await signInAt(url));
          if (application?.active === `127.0.0.1:700${server.url.at(-1)}`) return server;
        }
        return pause(200).then(() => null);
      },
      WAIT_MS,
    );
  const activeFolder = async () =>
    join(folder, `nodes/${servers.indexOf(await active()) + 1}/data`);
  const contents = product.contents && new Contents(product.contents, activeFolder);
  const countMigrations = async () => {
    const url = `${adminOf(await active())}/_api/sql`;
    const { rows } = await call<{ rows: number[][] }>(
      url,
      { sql: product.countMigrations ?? 'SELECT 0' },
      { 'x-kontiki-console': '1', ...(await signInAt(url)) },
    );
    return rows[0]![0]!;
  };

  await Promise.all(servers.map(server => server.start(READY)));
  await product.prepare?.(urls, { project: folder, activeFolder: await activeFolder() });
  const acknowledged = new Map<string, number>();
  const failures: string[] = [];
  let sent = 0;
  let isWriting = true;
  const writers = [1, 2].map(async () => {
    for (; isWriting; await pause(100)) {
      const inService = servers.filter(({ isInService }) => isInService);
      const title = `n${sent++}`;
      const server = inService[sent % inService.length];
      if (server === undefined) continue;
      await product.add(server.url, title).then(
        () => acknowledged.set(title, Date.now()),
        error => failures.push(String(error)),
      );
    }
  });
  const progress = () => {
    const { size } = acknowledged;
    return until('writes go on', () => acknowledged.size > size + 20, WAIT_MS);
  };
  const missing = async (): Promise<string[]> => {
    const lacking = new Set(acknowledged.keys());
    for (let page = 1, titles = ['']; titles.length > 0; page++) {
      titles = await product.titles(urls[0]!, page);
      for (const title of titles) lacking.delete(title);
    }
    return [...lacking];
  };

  await progress();
  const checkChange = await product.change?.(urls[1]!);
  const checkAll = async () => {
    for (const url of urls) await checkChange?.(url);
    await contents?.check(urls);
  };
  await contents?.change(urls[1]!);
  await checkAll();

  const killed = await active();
  await contents?.change(killed.url);
  await killed.stop('SIGKILL');
  await progress();
  await killed.start(READY);
  await checkAll();

  const frozen = await active();
  await contents?.change(frozen.url);
  frozen.isInService = false;
  frozen.signal('SIGSTOP');
  await active(servers.filter(server => server !== frozen));
  frozen.signal('SIGCONT');
  frozen.isInService = true;
  await progress();
  await checkAll();

  const migrations = await countMigrations();
  const failedInFaults = failures.splice(0).length;
  await contents?.change(urls[2]!);
  Object.assign(variables, { KONTIKI_RELEASE: 'second', RELEASE_DIR: folder });
  for (const server of servers) {
    // As a load balancer does, before the node stops.
    server.isInService = false;
    await progress();
    await server.stop('SIGTERM');
    await server.start(READY);
  }
  await progress();
  assert.deepEqual(failures, [], 'a deploy fails no request');
  const newMigrations = (await countMigrations()) - migrations;
  assert.equal(newMigrations > 0, product.countMigrations !== undefined);
  assert.deepEqual(await missing(), []);
  await checkAll();

  await contents?.change(urls[0]!);
  await pause(BACKUP_LAG_MS);
  const lostAt = Date.now();
  await Promise.all(servers.map(server => server.stop('SIGKILL')));
  isWriting = false;
  await Promise.all(writers);
  rmSync(join(folder, 'nodes'), { recursive: true, maxRetries: 5 });
  await Promise.all(servers.map(server => server.start(READY)));
  const lost = await missing();
  assert.deepEqual(
    lost.filter(title => acknowledged.get(title)! < lostAt - BACKUP_LAG_MS),
    [],
  );
  await checkAll();

  if (product.ownBackups && contents) {
    const { create, restore } = product.ownBackups;
    const killActive = async () => {
      const server = await active();
      await server.stop('SIGKILL');
      await server.start(READY);
    };
    // The second backup is restored on another node than the one that has made it.
    for (const name of ['first', 'second']) {
      await create(urls[0]!, name);
      await contents.changeUntilRestore(urls[1]!);
      if (name === 'second') await killActive();
      await restore(urls[2]!, name);
      await until('the backup is restored', () => checkAll().then(() => true), WAIT_MS);
      await contents.change(urls[0]!);
      await killActive();
      await checkAll();
      assert.deepEqual(await missing(), lost);
    }
  }
  return {
    ...contents?.counts,
    acknowledged: acknowledged.size,
    failedInFaults,
    newMigrations,
    lostWithAllDisks: lost.length,
  };
}
