// An application under `kontiki run`, started by the guide's script and its row of the guide's table. Under writes, the
// active node is killed and frozen, a release is deployed, and all disks are lost.

import assert from 'node:assert/strict';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../../../scripts/lib.mjs';
import type { ClusterReport } from '../../../src/shared/health/report.ts';
import { filesOf, textOf } from '../../compat/docs/pages.ts';
import { signInAt } from '../../support/admin-port.ts';
import { pause, until } from '../../support/process-wait.ts';
import { Server, WAIT_MS } from './processes.ts';
import { call, type Product } from './product.ts';

const GUIDE = 'docs/guide/existing-app.md';
const READY = '/_kontiki/ready';
/** The three seconds between two uploads, and the time for one on a busy machine. */
const BACKUP_LAG_MS = 10_000;

export interface Unedited extends Pick<Product, 'name' | 'variables' | 'add' | 'titles'> {
  /** The beginning of its row in the guide. */
  readonly row: string;
  install(folder: string): Promise<void> | void;
  /** Its first release is in the subfolder `earlier`. This query counts its migrations, which the deploy must raise. */
  readonly countMigrations?: string;
  prepare?(urls: readonly string[]): Promise<void>;
  /** Changes what the application caches, through one node. Resolves to the check that another node knows it. */
  change?(url: string): Promise<(url: string) => Promise<void>>;
}

/** The guide's script with the application's last two lines. */
function scriptOf({ row }: Unedited): string {
  const line = textOf(GUIDE)
    .split('\n')
    .find(one => one.startsWith(`| ${row}`))!;
  const [setting, ready = '/health', command] = line
    .split(' | ')
    .slice(1, 4)
    .map(cell => /`(.*)`/.exec(cell)?.[1]);
  return filesOf(GUIDE)
    ['node.sh']!.replace(
      /^export DB_FILENAME=.*/m,
      () => `export ${setting}\ncd "$RELEASE_DIR"; PATH=$PWD/node_modules/.bin:$PATH`,
    )
    .replace(/--ready .*/, () => `--ready ${ready} -- ${command}`);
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
  await product.prepare?.(urls);
  const acknowledged = new Map<string, number>();
  const failures: string[] = [];
  let [sent, isWriting] = [0, true];
  const writers = [1, 2].map(async () => {
    for (; isWriting; await pause(100)) {
      const inService = servers.filter(({ isInService }) => isInService);
      const [title, server] = [`n${sent++}`, inService[sent % inService.length]];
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
  };
  await checkAll();

  const killed = await active();
  await killed.stop('SIGKILL');
  await progress();
  await killed.start(READY);

  const frozen = await active();
  frozen.isInService = false;
  frozen.signal('SIGSTOP');
  await active(servers.filter(server => server !== frozen));
  frozen.signal('SIGCONT');
  frozen.isInService = true;
  await progress();
  await checkAll();

  const [migrations, failedInFaults] = [await countMigrations(), failures.splice(0).length];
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
  return {
    acknowledged: acknowledged.size,
    failedInFaults,
    newMigrations,
    lostWithAllDisks: lost.length,
  };
}
