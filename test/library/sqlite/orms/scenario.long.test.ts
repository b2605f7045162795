// A scenario and a failure of each call for the six ORMs, with their real packages and the files of docs/guide/orms.md.

import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { Worker } from '../../../../bench/peers/worker.ts';
import { freePorts, removeDirectory, temporaryDirectory } from '../../../support/process-ports.ts';
import { until } from '../../../support/process-wait.ts';
import { onQuietMachine, sampledInCi } from '../../../support/proof.ts';
import { CHECKS } from './checks.ts';
import { ORMS } from './orms.ts';
import { installIn, PRISMA_VERSION } from './packages.ts';
import { Project } from './project.ts';
import { ITEMS, WAYS } from './ways.ts';
import { followWebGuide, WEB_ORMS } from './web-app.ts';

const PACKAGES = [
  ...['drizzle-orm@0.45.4', 'drizzle-kit@0.31.11', '@libsql/client@0.18.0', 'express@5.3.0'],
  ...[`prisma@${PRISMA_VERSION}`, `@prisma/client@${PRISMA_VERSION}`],
  ...['kysely@0.29.10', 'knex@3.3.0', 'sequelize@6.37.8', 'umzug@3.8.3', 'typeorm@1.1.4'],
  ...['ws@8.23.4', '@opentelemetry/api@1.10.0', '@opentelemetry/instrumentation-http@0.303.0'],
];
const COMMON = `
  import assert from 'node:assert/strict';
  import { database, libsqlClient } from 'kontiki/sqlite';
  import { node } from './cluster.js';
  import { db } from './db.js';
  export const column = async sql => (await database(node).values(sql)).flat();`;
const ALONE = { KONTIKI_ONE_MACHINE: 'true' };
const TITLES = 'SELECT title FROM posts ORDER BY id';
const WAIT_MS = 60_000;
/** The steps of the web guide are the same for each ORM. */
const IN_WEB_GUIDE = sampledInCi(WEB_ORMS, (_, i) => i === 0);
/** The failures below run with all six. */
const ON_THREE = sampledInCi(ORMS, ({ name }) => name === 'Drizzle');

interface Seen {
  readonly acknowledged: string[];
  readonly errors: string[];
}

const onAll = <T>(replicas: Worker[], task: string, ...args: unknown[]) =>
  Promise.all(replicas.map(replica => replica.call<T>(task, ...args)));

async function commitMore(replicas: Worker[]): Promise<Seen[]> {
  const before = await onAll<Seen>(replicas, 'seen');
  const check = async () => {
    const seen = await onAll<Seen>(replicas, 'seen');
    return seen.every((one, i) => one.acknowledged.length >= before[i]!.acknowledged.length + 15)
      ? seen
      : null;
  };
  return until('each replica commits transactions', check, WAIT_MS);
}

describe('the guide to ORMs', { timeout: 300_000 }, () => {
  let folder: string;
  beforeAll(() => installIn((folder = temporaryDirectory()), PACKAGES), 600_000);
  afterAll(() => removeDirectory(folder), WAIT_MS);

  test.each(ON_THREE)(
    '$name migrates and serves on three replicas, and survives its leader and a rollback',
    async orm => {
      const project = new Project(folder, orm.name);
      await orm.prepare(project);
      project.write('calls.js', COMMON + orm.calls);
      const peers = (await freePorts(3)).map(port => `127.0.0.1:${port}`);
      const replicas = peers.map((KONTIKI_ADDRESS, i) =>
        project.start('calls.js', {
          KONTIKI_PEERS: peers.join(),
          KONTIKI_ADDRESS,
          DATA_DIR: `data-${i}`,
        }),
      );
      expect(await onAll(replicas, 'column', TITLES)).toEqual(Array(3).fill(['0 seed']));
      const required = `SELECT name FROM pragma_table_info('users') WHERE "notnull"`;
      expect(await replicas[0]!.call('column', required)).toContain('email');
      expect(await onAll(replicas, 'addDuplicate')).toEqual(Array(3).fill(orm.duplicate));
      if (orm.calls.includes('checkDriver')) await replicas[0]!.call('checkDriver');
      if (orm.calls.includes('const outer'))
        expect(await replicas[0]!.call('forgetTransaction')).toContain("caller's own transaction");

      await onAll(replicas, 'serve');
      const before = await commitMore(replicas);
      onQuietMachine(() => expect(before.flatMap(({ errors }) => errors)).toEqual([]));
      const leader = await until(
        'a replica leads',
        async () => replicas[(await onAll(replicas, 'isLeader')).indexOf(true)] ?? null,
        WAIT_MS,
      );
      await leader.stop('SIGKILL');
      const survivors = replicas.filter(replica => replica !== leader);
      await commitMore(survivors);
      const seen = [...before, ...(await onAll<Seen>(survivors, 'finish'))];

      const last = survivors[0]!;
      const titles = await last.call<string[]>('column', TITLES);
      expect(titles.map(title => Number.parseInt(title, 10))).toEqual([...titles.keys()]);
      expect(titles).toEqual(
        expect.arrayContaining(seen.flatMap(({ acknowledged }) => acknowledged)),
      );
      expect(titles.join()).not.toContain('undone');

      const at = replicas.indexOf(leader);
      const rolledBack = project.previousRelease(orm.name).start('calls.js', {
        KONTIKI_PEERS: peers.join(),
        KONTIKI_ADDRESS: peers[at],
        DATA_DIR: `${project.folder}/data-${at}`,
      });
      expect(await rolledBack.call('column', TITLES)).toEqual(titles);
      await rolledBack.stop('SIGKILL');

      await last.call('deleteUsers');
      expect(await last.call('column', TITLES)).toEqual([]);
      expect(await last.call('runMain')).toEqual(['Hello']);
      if (IN_WEB_GUIDE.includes(orm.name)) await followWebGuide(project, orm.name);
    },
  );

  test.each(WAYS)(
    '$name gives an error or the right result, whichever call of the driver fails',
    async orm => {
      const project = new Project(folder, orm.name, `${orm.name}-faults`);
      await orm.prepare?.(project);
      const faults = new URL('faults.mjs', import.meta.url);
      project.write(
        'calls.js',
        `${COMMON}${orm.calls}
        import { failEachCall } from '${faults}';
        export const run = () => failEachCall(database(node), ${JSON.stringify(ITEMS)}, { adds, changes });`,
      );
      const { faultless, wrong } = await project
        .start('calls.js', ALONE)
        .call<{ faultless: string[]; wrong: string[] }>('run');
      expect(faultless, 'the ways in which no call has failed').toEqual([]);
      expect(wrong).toEqual([]);
    },
  );

  test.each(CHECKS)('$title', async ({ orm, title, prepare, code }) => {
    const project = new Project(folder, orm, title.replace(/\W+/g, '-'));
    prepare?.(project);
    project.write('main.js', `${COMMON}${code}\nawait node.close(); console.log('done');`);
    expect(await project.run('node main.js')).toMatch(/done\n$/);
  });

  test('a framework migrates through its configuration', async () => {
    const project = new Project(folder, 'A framework');
    project.write(
      'main.js',
      `import { createClient } from '@libsql/client';
      import { runMigrations } from 'kontiki/app';
      import { node } from './cluster.js';
      import { config } from './libsql-config.js';
      const client = createClient(config);
      await runMigrations(node, () => client.execute("CREATE TABLE posts AS SELECT 'Hello'"));
      if ((await runMigrations(node, () => client)) !== client) throw new Error('no result');
      console.log((await client.execute('SELECT * FROM posts')).rows[0][0]);
      await node.close();`,
    );
    expect(await project.run('node main.js')).toBe('Hello\n');
  });
});
