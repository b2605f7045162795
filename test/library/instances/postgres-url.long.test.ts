// The schema that a postgres:// URL of joinCluster() leads to, in a real PostgreSQL. `postgresStore(pool, { service })`
// stands for 0.5, which opened a URL that way.

import {
  afterAll,
  beforeAll,
  beforeEach,
  describe,
  expect,
  onTestFinished,
  test,
  vi,
} from 'vitest';
import { type CheckpointStore, postgresStore } from '../../../src/library/entry/index.ts';
import { openStore } from '../../../src/library/entry/join/store.ts';
import { sampleCheckpoint } from '../../../src/verify/testing/sample-checkpoint.ts';
import { checkStore } from '../../../src/verify/testing/store-check.ts';
import { samplesOf } from '../../compat/docs/pages.ts';
import { requirement } from '../../support/requirements.ts';
import { INITDB, PGBOUNCER, type Pool, PostgresServer } from './postgres-server.ts';

const CALL = { signal: new AbortController().signal };
const OVER_ANY = { ...CALL, replacesUpTo: { generation: 99, index: 0 }, keep: 2 };

describe.runIf(requirement('postgresql', INITDB !== undefined))(
  'a URL',
  { timeout: 120_000 },
  () => {
    let server: PostgresServer;
    let admin: Pool;
    let database: string;
    let count = 0;
    beforeAll(async () => {
      server = new PostgresServer();
      await server.start();
      admin = server.pool();
      await admin.query('CREATE ROLE app LOGIN; CREATE ROLE limited LOGIN');
    }, 300_000);
    beforeEach(async () => {
      database = `d${++count}`;
      await admin.query(`CREATE DATABASE ${database} OWNER app`);
    });
    afterAll(async () => {
      await admin.end();
      await server.stop();
    });

    function poolOf(user = 'app', options = {}): Pool {
      const pool = server.pool({ user, database, ...options });
      onTestFinished(() => pool.end());
      return pool;
    }
    const released = (user?: string) => postgresStore(poolOf(user), { service: 'orders' });

    function open(
      query = '',
      { user = 'app', service = 'orders', port = 5432, keepsRollback = false } = {},
    ) {
      const warnings: string[] = [];
      const url = `postgres://${user}@${encodeURIComponent(server.host)}:${port}/${database}${query}`;
      const warn = (text: string) => void warnings.push(text);
      const opened = openStore(url, service, {
        warn,
        keepsRollback,
        loadDriver: () => server.driver,
      });
      onTestFinished(() => opened.close!());
      return { ...opened.store, warnings };
    }

    /** Takes the lease and saves a checkpoint, as a cluster does. Resolves to the lease's value before that. */
    async function use(store: CheckpointStore, value: string): Promise<string | undefined> {
      const before = await store.loadLease!(CALL);
      const revision = (before?.revision ?? 0) + 1;
      expect(await store.saveLease!({ revision, value }, CALL)).toBe(true);
      expect(await store.save(sampleCheckpoint(1, revision), OVER_ANY)).toBe(true);
      return before?.value;
    }

    async function schemas(): Promise<unknown[]> {
      const sql =
        "SELECT DISTINCT schemaname FROM pg_tables WHERE tablename LIKE 'kontiki%' ORDER BY 1";
      return (await poolOf().query(sql)).rows.map(row => row['schemaname']);
    }

    test('gives a store that conforms, in a schema of its own', async () => {
      const opened: ReturnType<typeof open>[] = [];
      await checkStore(service => opened[opened.push(open('', { service })) - 1]!);
      expect(await schemas()).toEqual(['kontiki_public']);
      expect(opened.flatMap(({ warnings }) => warnings)).toEqual([]);
    });

    test('is continued by postgresStore() with the schema that the manual names', async () => {
      await use(open(), 'first');
      const own = postgresStore(poolOf(), { service: 'orders', schema: 'kontiki_public' });
      expect(await use(own, 'second')).toBe('first');
    });

    test.runIf(requirement('pgbouncer', PGBOUNCER !== undefined))(
      'leaves no search path behind a pooler',
      async () => {
        const port = await server.startPooler();
        await use(open('?schema=a', { port }), 'first');
        expect(await use(open('?schema=a', { port }), 'second')).toBe('first');
        const { rows } = await poolOf('app', { port }).query('SHOW search_path');
        expect(rows).toEqual([{ search_path: '"$user", public' }]);
      },
    );

    test('keeps environments apart, however they are named', async () => {
      const long = 'x'.repeat(60);
      const names = ['staging', 'Staging', 'a"b\'$$%', `${long}1`, `${long}2`];
      const queries = [
        '',
        '?options=-csearch_path%3Dother,public',
        ...names.map(name => `?schema=${encodeURIComponent(name)}`),
      ];
      for (const query of queries) expect(await use(open(query), query)).toBeUndefined();
      await poolOf().query('CREATE SCHEMA other; CREATE SCHEMA staging');
      for (const query of queries) expect(await use(open(query), query)).toBe(query);
      expect(await use(open('?schema=public'), '')).toBe('');
      expect(await schemas()).toContain('kontiki_staging');
    });

    test('lets one of several replicas that start together take the lease', async () => {
      const stores = Array.from({ length: 8 }, () => open());
      const saved = stores.map(store => store.saveLease!({ revision: 1, value: 'a' }, CALL));
      expect((await Promise.all(saved)).filter(Boolean)).toHaveLength(1);
    });

    test.each(['', '?schema=public', '?schema=production'])(
      '%j shares the lease with 0.5, until the SQL of its warning moves the rows',
      async query => {
        const old = released();
        const next = open(query);
        const neighbour = postgresStore(poolOf(), { service: 'other' });
        await use(neighbour, 'other');
        await use(old, 'old');
        await old.saveAside(sampleCheckpoint(1, 1));
        expect(await use(next, 'next')).toBe('old');
        expect(await use(old, 'rolled back')).toBe('next');
        expect(await schemas()).toEqual(['public']);
        expect(next.warnings).toEqual([expect.stringContaining('is in the schema "public"')]);

        const record = { sequence: 1, data: Buffer.from('entry') };
        expect(await next.appendJournal!(record, CALL)).toBe(true);
        const checkpoint = await old.load();
        await poolOf().query(next.warnings[0]!.split('database role: ')[1]!);
        const moved = open(query);
        expect(await moved.load(CALL)).toEqual(checkpoint);
        expect(await moved.loadJournal!(0, CALL)).toEqual([record]);
        const unlogged =
          "SELECT 1 FROM pg_class WHERE relname = 'kontiki_messages' AND relpersistence = 'u'";
        expect((await poolOf().query(unlogged)).rows).toHaveLength(2);
        expect(await use(moved, 'moved')).toBe('rolled back');
        expect(moved.warnings).toEqual([]);
        // A replica that was not stopped follows.
        expect(await use(next, 'next')).toBe('moved');
        const left =
          'SELECT service FROM kontiki_leases UNION SELECT service FROM kontiki_checkpoints UNION SELECT service FROM kontiki_aside ORDER BY 1';
        expect((await poolOf().query(left)).rows).toEqual([
          { service: 'other' },
          { service: 'other\norigin' },
        ]);
      },
    );

    test('leaves the rows of 0.5 to the environment that has taken their lease, until an operator says otherwise', async () => {
      await use(released(), 'old');
      await use(open('?schema=production'), 'production');
      const { rows } = await poolOf().query(
        "SELECT * FROM kontiki_leases WHERE service LIKE '%schema'",
      );
      expect(rows).toEqual([
        { service: 'orders\nschema', revision: '1', value: '{"version":1,"schema":"production"}' },
      ]);
      const staging = open('?schema=staging');
      expect(await use(staging, 'staging')).toBeUndefined();
      expect(staging.warnings).toEqual([
        expect.stringContaining('the state of the environment "production"'),
      ]);
      expect(await use(open('?schema=production'), 'production')).toBe('production');
      await poolOf().query(samplesOf('docs/reference/older-releases.md', 'sql')[0]!.text);
      expect(await use(open('?schema=staging'), 'staging')).toBe('production');
    });

    test('does not give the rows of 0.5 to a standby that gets the lease much later', async () => {
      await use(released(), 'old');
      const staging = open('?schema=staging');
      await staging.loadLease!(CALL);
      const now = performance.now.bind(performance);
      vi.spyOn(performance, 'now').mockImplementation(() => now() + 3_600_000);
      await use(staging, 'staging');
      expect(await use(open('?schema=production'), 'production')).toBe('staging');
    });

    test('warns of a second store that 0.5 has begun', async () => {
      await use(open(), 'new');
      await use(released(), 'old');
      const store = open();
      expect(await use(store, 'new')).toBe('new');
      expect(store.warnings).toEqual([expect.stringContaining('has another in "public"')]);
    });

    test('begins where 0.5 looks while a rollback is kept possible', async () => {
      await use(open('', { keepsRollback: true }), 'new');
      expect(await use(released(), 'old')).toBe('new');
      expect(await use(open(), 'new')).toBe('old');
    });

    test('of a role that may not create schemas uses those that it has, also after it gets that right', async () => {
      const as = { user: 'limited' };
      await expect(use(open('', as), '')).rejects.toThrow(
        'CREATE SCHEMA "kontiki_public" AUTHORIZATION',
      );
      await poolOf('kontiki').query(`
      GRANT CREATE ON SCHEMA public TO limited;
      CREATE SCHEMA staging AUTHORIZATION limited; CREATE SCHEMA kontiki_test AUTHORIZATION limited`);
      const queries = ['', '?schema=staging', '?schema=test'];
      for (const query of queries) expect(await use(open(query, as), query)).toBeUndefined();
      await expect(use(open('?schema=missing', as), '')).rejects.toThrow('kontiki_missing');
      await admin.query(`GRANT CREATE ON DATABASE ${database} TO limited`);
      for (const query of queries) expect(await use(open(query, as), query)).toBe(query);
      expect(await schemas()).toEqual(['kontiki_test', 'public', 'staging']);
    });

    test.each([
      ['public', () => released()],
      ['kontiki_public', () => open()],
    ])(
      'does not start empty beside tables in %s that its role may not read',
      async (schema, first) => {
        await use(first(), 'first');
        await admin.query(`GRANT CREATE ON DATABASE ${database} TO limited`);
        await expect(open('', { user: 'limited' }).load(CALL)).rejects.toThrow(
          `may not read Kontiki's tables in the schema "${schema}"`,
        );
      },
    );

    test('leads running and new replicas to one place after the tables were dropped', async () => {
      await use(released(), 'old');
      const running = open();
      await use(running, 'running');
      await poolOf().query('DROP SCHEMA public CASCADE; CREATE SCHEMA public');
      await use(running, 'running');
      expect(await use(open(), 'new')).toBe('running');
      expect(await schemas()).toEqual(['kontiki_public']);
    });
  },
);
