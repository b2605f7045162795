// postgresStore() against a real PostgreSQL, and the samples of docs/guide/stores.md.

import { symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import {
  createNode,
  localInstances,
  postgresStore,
  tcpTransport,
} from '../../../src/library/entry/index.ts';
import { verifyBackup } from '../../../src/library/node/backups/format.ts';
import { wasNotPerformed } from '../../../src/library/stores/not-performed.ts';
import { sampleCheckpoint } from '../../../src/verify/testing/sample-checkpoint.ts';
import { checkStore } from '../../../src/verify/testing/store-check.ts';
import { samplesOf } from '../../compat/docs/pages.ts';
import { Sandbox } from '../../compat/programs/sandbox.ts';
import { requirement } from '../../support/requirements.ts';
import { INITDB, PGBOUNCER, type Pool, PostgresServer } from './postgres-server.ts';

const PAGE = 'docs/guide/stores.md';
const [CREATE, RESTORE, CLEAR] = samplesOf(PAGE, 'sql').map(({ text }) => text);
const LEASE = { revision: 1, value: '{}' };
const DATA = Buffer.from('the data of a job');
const OVER_ANY = {
  replacesUpTo: { generation: 99, index: 0 },
  keep: 2,
  signal: new AbortController().signal,
};

describe.runIf(requirement('postgresql', INITDB !== undefined))(
  'PostgreSQL',
  { timeout: 120_000 },
  () => {
    let server: PostgresServer;
    beforeAll(async () => {
      server = new PostgresServer();
      await server.start();
    }, 300_000);
    afterAll(() => server.stop());

    function open(options: object = {}): Pool {
      const pool = server.pool(options);
      onTestFinished(() => pool.end());
      return pool;
    }

    /** An empty database. `lock` resolves to the function that unlocks. */
    async function setUp(options: object = {}) {
      const admin = open();
      await admin.query('DROP SCHEMA public CASCADE; CREATE SCHEMA public');
      const pool = open({ application_name: 'app', ...options });
      const backends = async (columns = 'pid', where = 'true') =>
        (
          await admin.query(
            `SELECT ${columns} FROM pg_stat_activity WHERE application_name = 'app' AND ${where}`,
          )
        ).rows.length;
      const lock = async (tables: string) => {
        const connection = await admin.connect();
        onTestFinished(() => connection.release(true));
        await connection.query(`BEGIN; LOCK ${tables}`);
        return () => connection.query('COMMIT');
      };
      const blocked = () => backends('pid', "wait_event_type = 'Lock'");
      return { admin, pool, store: postgresStore(pool), backends, blocked, lock };
    }

    /** A connection shows its own counts, and resets them only between transactions. So this store stays in one. */
    async function counting(pool: Pool, service = 'default') {
      const connection = await pool.connect();
      onTestFinished(() => connection.release(true));
      await connection.query('BEGIN');
      const query = (text: string) =>
        connection.query(
          `RESET enable_seqscan; RESET enable_bitmapscan; ${text.replace('COMMIT;', '')}`,
        );
      const held = { query, on() {}, off() {}, release() {} };
      const rowsRead = async (table: string) => {
        const count = (name: string) => `pg_stat_get_xact_tuples_returned('${name}'::regclass)`;
        const result = await connection.query(
          `SELECT (${count(table)} + ${count(`${table}_pkey`)})::int AS read`,
        );
        return (result as { rows: { read: number }[] }).rows[0]!.read;
      };
      return { counted: postgresStore({ connect: async () => held }, { service }), rowsRead };
    }

    test('the store conforms, whatever the defaults of the connection are', async () => {
      const { admin, pool } = await setUp({
        options: '-c default_transaction_isolation=serializable -c synchronous_commit=off',
      });
      await admin.query('CREATE SCHEMA "My-app"');
      await checkStore(name => postgresStore(pool, { service: `${name}'\\`, schema: 'My-app' }));
      expect((await pool.query('SHOW synchronous_commit')).rows).toEqual([
        { synchronous_commit: 'off' },
      ]);
    });

    test.runIf(requirement('pgbouncer', PGBOUNCER !== undefined))(
      'the store conforms behind a pooler, and leaves no setting',
      async () => {
        const { pool } = await setUp({
          port: await server.startPooler(),
          application_name: 'pooled',
        });
        await checkStore(service => postgresStore(pool, { service }));
        expect((await pool.query('SHOW lock_timeout')).rows).toEqual([{ lock_timeout: '0' }]);
      },
    );

    test('a map entry and the fencing tokens outlive all instances', async () => {
      const { pool } = await setUp();
      const start = async () => {
        const node = await createNode({
          instances: localInstances(join(server.dir, 'instances')),
          transport: tcpTransport(),
          checkpoint: { store: postgresStore(pool) },
        });
        await node.ready;
        return node;
      };
      const old = await Promise.all([start(), start()]);
      const first = await old[0].lock('turn');
      await first.release();
      await old[1].map('stock').set('apples', 7);
      await Promise.all(old.map(node => node.close()));
      await using node = await start();
      expect(await node.map('stock').get('apples')).toBe(7);
      expect((await node.lock('turn')).token).toBeGreaterThan(first.token);
    });

    test('stores create the tables concurrently', async () => {
      const { pool } = await setUp();
      const loads = Array.from({ length: 8 }, () => postgresStore(pool).load());
      expect(await Promise.all(loads)).toEqual(Array(8).fill(null));
    });

    test("a large row of 0.4's example is read, also from a later schema of the search path", async () => {
      const { admin, pool } = await setUp({ options: '-c search_path=earlier,public' });
      await admin.query(
        'CREATE SCHEMA earlier; CREATE TABLE kontiki_checkpoints (service text PRIMARY KEY, generation bigint NOT NULL, log_index bigint NOT NULL, data bytea NOT NULL)',
      );
      const bytes = await buffer(sampleCheckpoint(1, 2, { blocks: 4200 }));
      await admin.query("INSERT INTO kontiki_checkpoints VALUES ('orders', 1, 2, $1)", [bytes]);
      const store = postgresStore(pool, { service: 'orders' });
      expect(await store.loadLease()).toBeNull();
      expect(bytes.equals((await store.load())!)).toBe(true);
    });

    test('without the right to create tables, the error has the SQL of the manual', async () => {
      const { admin, store } = await setUp({ user: 'app' });
      await admin.query('CREATE ROLE app LOGIN; GRANT USAGE ON SCHEMA public TO app');
      const sql = CREATE!.split('\nGRANT')[0]!.replace(/\s+/g, ' ');
      await expect(store.loadLease()).rejects.toThrow(sql);
      await admin.query(CREATE!);
      expect(await store.saveLease(LEASE)).toBe(true);
      await store.saveAside(sampleCheckpoint(1, 1));
    });

    test('a role that has only the tables of 0.5 has no journal, and its other calls work', async () => {
      const { admin, store } = await setUp({ user: 'older' });
      await admin.query(
        `CREATE ROLE older LOGIN; GRANT USAGE ON SCHEMA public TO older; ${CREATE!.replace('TO app', 'TO older')}`,
      );
      await admin.query('DROP TABLE kontiki_journal, kontiki_messages');
      expect([await store.loadJournal!('last', OVER_ANY), await store.saveLease(LEASE)]).toEqual([
        null,
        true,
      ]);
    });

    test('an append that waits on the server can not add a record again after it was pruned', async () => {
      const { admin, store } = await setUp();
      const record = (sequence: number) => ({ sequence, data: Uint8Array.of(sequence) });
      await store.appendJournal!(record(1), OVER_ANY);
      const other = await admin.connect();
      onTestFinished(() => other.release(true));
      await other.query("BEGIN; SELECT pg_advisory_xact_lock(1265593972, hashtext('default'))");
      const late = store.appendJournal!(record(2), OVER_ANY);
      await expect
        .poll(
          async () => (await admin.query('SELECT 1 FROM pg_locks WHERE NOT granted')).rows.length,
        )
        .toBe(1);
      await other.query('UPDATE kontiki_journal SET sequence = 3; COMMIT');
      expect(await late).toBe(false);
    });

    test.each(['orders', "bücher's"])(
      'the calls for the journal of %s read only the rows that they need',
      async service => {
        const { admin, pool } = await setUp({ max: 1 });
        const store = postgresStore(pool, { service });
        await store.loadLease();
        const fill = (from: number, to: number) =>
          admin.query(
            `INSERT INTO kontiki_journal SELECT $1, i, repeat('x', 300)::bytea FROM generate_series(${from}, ${to}) i`,
            [service],
          );
        // The statistics are from a time when the journal was just pruned, and had one row in many pages.
        await fill(1, 5000);
        await admin.query('DELETE FROM kontiki_journal WHERE sequence < 5000');
        await admin.query('VACUUM ANALYZE kontiki_journal');
        await fill(5001, 6000);
        const { counted, rowsRead } = await counting(pool, service);
        const record = { sequence: 6001, data: Uint8Array.of(1) };
        expect(await counted.appendJournal!(record, OVER_ANY)).toBe(true);
        for (const after of ['last', 6000] as const)
          expect(await counted.loadJournal!(after, OVER_ANY)).toHaveLength(1);
        expect(await rowsRead('kontiki_journal')).toBeLessThan(20);
      },
    );

    test('a poll passes over old dead rows, and finds the messages of 0.6', async () => {
      const { admin, pool, store, lock } = await setUp({ max: 1 });
      await store.sendMessage!('calls', DATA, OVER_ANY);
      // This transaction keeps the dead rows.
      await lock('kontiki_aside; SELECT txid_current()');
      const insert = (id: string) =>
        `INSERT INTO kontiki_messages SELECT 'default', 'calls', ${id}::uuid, now(), ''`;
      await admin.query(`${insert("lpad(to_hex(i), 32, '0')")} FROM generate_series(1, 3000) i`);
      await admin.query("DELETE FROM kontiki_messages WHERE data = ''");
      const { counted, rowsRead } = await counting(pool);
      expect(await counted.takeMessages!('calls', OVER_ANY)).toHaveLength(1);
      await admin.query(insert(`'${crypto.randomUUID()}'`));
      const before = await rowsRead('kontiki_messages');
      expect(await counted.takeMessages!('calls', OVER_ANY)).toHaveLength(1);
      expect([before > 3000, (await rowsRead('kontiki_messages')) - before < 20]).toEqual([
        true,
        true,
      ]);
    });

    test('calls share a round trip, fail by themselves, and leave no data in the log', async () => {
      const { admin, pool, store } = await setUp();
      await store.loadLease();
      await admin.query(
        'ALTER TABLE kontiki_messages ADD CHECK (false); ALTER TABLE kontiki_journal ADD CHECK (sequence = 1)',
      );
      const connect = vi.spyOn(pool, 'connect');
      const results = await Promise.all([
        store.sendMessage!('calls', DATA, OVER_ANY).catch(wasNotPerformed),
        store.appendJournal!({ sequence: 1, data: DATA }, OVER_ANY),
        store.saveLease(LEASE),
        store.takeMessages!('calls', OVER_ANY),
      ]);
      expect([results, connect.mock.calls.length]).toEqual([[true, true, true, []], 1]);
      await expect(
        store.appendJournal!({ sequence: 2, data: DATA }, OVER_ANY),
      ).rejects.toMatchObject({ code: '23514' });
      await admin.query('SELECT logged_last').catch(() => {});
      await expect.poll(() => server.log).toContain('logged_last');
      for (const form of ['base64', 'hex'] as const)
        expect(server.log).not.toContain(DATA.toString(form));
    });

    test('the store conforms for a role that may not use PL/pgSQL', async () => {
      const { admin, pool } = await setUp({ user: 'plain' });
      await admin.query(
        `CREATE ROLE plain LOGIN; GRANT USAGE ON SCHEMA public TO plain; ${CREATE!.replace('TO app', 'TO plain')}`,
      );
      await admin.query('REVOKE USAGE ON LANGUAGE plpgsql FROM PUBLIC');
      await checkStore(service => postgresStore(pool, { service })).finally(() =>
        admin.query('GRANT USAGE ON LANGUAGE plpgsql TO PUBLIC'),
      );
    });

    test('a role that has lost its rights gets errors, and not a store without a journal', async () => {
      const { admin, pool, store } = await setUp({ user: 'revoked' });
      await admin.query(
        `CREATE ROLE revoked LOGIN; GRANT USAGE ON SCHEMA public TO revoked; ${CREATE!.replace('TO app', 'TO revoked')}`,
      );
      await store.loadJournal!('last', OVER_ANY);
      await admin.query('REVOKE ALL ON ALL TABLES IN SCHEMA public FROM revoked');
      for (const one of [store, postgresStore(pool)])
        await expect(one.loadJournal!('last', OVER_ANY)).rejects.toThrow('permission denied');
    });

    test("a checkpoint may take longer than the role's statement_timeout", async () => {
      const { admin, store } = await setUp({ options: '-c statement_timeout=1000' });
      await store.load();
      await admin.query("ALTER TABLE kontiki_checkpoints ADD CHECK (pg_sleep(1.2)::text = '')");
      expect(await store.save(sampleCheckpoint(1, 1), OVER_ANY)).toBe(true);
    });

    test('locked tables take two connections, however many calls are aborted', async () => {
      const { pool, store, blocked, lock } = await setUp();
      await store.load();
      const unlock = await lock('kontiki_checkpoints, kontiki_leases');
      for (let i = 0; i < 20; i++) {
        const signal = AbortSignal.timeout(20);
        const calls = [
          store.loadLease({ signal }),
          store.save(sampleCheckpoint(1, i), { ...OVER_ANY, signal }),
        ];
        await Promise.all(calls.map(call => expect(call).rejects.toThrow()));
        expect(pool.totalCount).toBeLessThanOrEqual(2);
      }
      await expect(store.loadLease()).rejects.toThrow('lock timeout');
      await expect.poll(blocked).toBeLessThanOrEqual(1);
      await unlock();
      expect(await store.load()).toBeNull();
    });

    test('the lease works beside a blocked save, and the store survives killed connections', async () => {
      const { pool, store, backends, blocked, lock } = await setUp();
      await store.load();
      const unlock = await lock('kontiki_checkpoints');
      const failed = expect(store.save(sampleCheckpoint(1, 1), OVER_ANY)).rejects.toThrow();
      await expect.poll(blocked).toBe(1);
      expect(await store.saveLease(LEASE)).toBe(true);
      await backends('pg_terminate_backend(pid)');
      await failed;
      await expect.poll(() => pool.totalCount).toBe(0);
      await unlock();
      expect([await store.loadLease(), await store.load()]).toEqual([LEASE, null]);
    });

    test('ten states are kept aside, and the SQL of the manual restores the last or clears all', async () => {
      const { admin, store } = await setUp();
      await store.save(sampleCheckpoint(2, 50), OVER_ANY);
      for (let index = 1; index <= 12; index++) await store.saveAside(sampleCheckpoint(1, index));
      expect((await admin.query('SELECT 1 FROM kontiki_aside')).rows).toHaveLength(10);
      await admin.query(RESTORE!.replace("'orders'", "'default'"));
      expect(await verifyBackup((await store.load())!)).toMatchObject({ index: 12 });
      await admin.query(CLEAR!);
      expect(await store.load()).toBeNull();
    });

    test('a copy of the database is refused until it is cleared or adopted', async () => {
      const admin = open();
      const service = "bücher's";
      await admin.query('CREATE DATABASE shop');
      const original = server.pool({ database: 'shop' });
      await postgresStore(original, { service }).save(sampleCheckpoint(1, 7), OVER_ANY);
      await original.end();
      for (const step of ['cleared', 'adopted']) {
        await admin.query(`CREATE DATABASE ${step} TEMPLATE shop`);
        const pool = open({ database: step });
        const store = postgresStore(pool, { service });
        const error = await store.load().catch(({ message }) => message);
        expect(error).toContain('copied from the database "shop",');
        await pool.query(step === 'cleared' ? CLEAR! : error.split('run: ')[1]);
        expect((await store.load()) !== null).toBe(step === 'adopted');
      }
    });

    test('a database of the same name on another server is a copy, unless a running cluster saves there', async () => {
      const { admin, store } = await setUp();
      await store.save(sampleCheckpoint(2, 7), OVER_ANY);
      const { rows } = await admin.query('SELECT value FROM kontiki_leases');
      expect(rows[0]!['value']).toMatch(/^\{"version":1,"server":"-?\d+","database":"postgres"\}$/);
      await admin.query(
        `UPDATE kontiki_leases SET value = '{"version":1,"server":"1","database":"postgres"}'`,
      );
      await store.save(sampleCheckpoint(1, 1), {
        ...OVER_ANY,
        replacesUpTo: { generation: 1, index: 1 },
      });
      await expect(store.load()).rejects.toThrow('of another server');
      await store.save(sampleCheckpoint(2, 8), OVER_ANY);
      expect(await store.load()).not.toBeNull();
    });

    test("a pool's store does not start empty beside the state that a URL has saved", async () => {
      const { admin, pool } = await setUp();
      await admin.query('CREATE SCHEMA kontiki_public');
      const options = { service: 'orders', schema: 'kontiki_public' };
      await postgresStore(pool, options).save(sampleCheckpoint(1, 1), OVER_ANY);
      const load = (service: string) => postgresStore(pool, { service }).load();
      await expect(load('orders')).rejects.toThrow("schema: 'kontiki_public'");
      expect(await load('other')).toBeNull();
      await admin.query('DROP SCHEMA kontiki_public CASCADE');
    });

    test('a role that may not read the identifier of the server uses the store', async () => {
      const { admin, store } = await setUp({ user: 'blind' });
      await postgresStore(admin).save(sampleCheckpoint(1, 1), OVER_ANY);
      await admin.query(`CREATE ROLE blind LOGIN; GRANT USAGE ON SCHEMA public TO blind;
        GRANT ALL ON ALL TABLES IN SCHEMA public TO blind; REVOKE EXECUTE ON FUNCTION pg_control_system FROM PUBLIC`);
      expect(await store.load()).not.toBeNull();
      expect(await store.save(sampleCheckpoint(1, 2), OVER_ANY)).toBe(true);
      expect(await postgresStore(admin).load()).not.toBeNull();
    });

    test('KONTIKI_STORE takes a URL once pg is installed, and its password is not logged', async () => {
      await setUp();
      await using sandbox = new Sandbox();
      sandbox.write(
        'app/main.mjs',
        `import { joinCluster } from 'kontiki';
        const node = await joinCluster({ name: 'orders', peers: './peers' });
        await node.ready;
        console.log(await node.map('m').get('k'));
        await node.map('m').set('k', 'kept');
        await node.close();`,
      );
      const KONTIKI_STORE = `postgres://kontiki:hunter2@${encodeURIComponent(server.host)}:5432/postgres`;
      const start = () => sandbox.start('app/main.mjs', [], { KONTIKI_STORE });
      await expect(start().ended()).rejects.toThrow('npm install pg');
      symlinkSync(join(server.dir, 'node_modules'), join(sandbox.folder, 'app/node_modules'));
      expect(await start().ended()).toBe('undefined\n');
      const second = start();
      expect(await second.ended()).toBe('kept\n');
      expect(second.log).toMatch(/^(?!.*hunter2).*state and lease in postgres:/s);
      // The key of `postgresStore(pool)`, as after a move from createNode().
      await open().query(`
        CREATE TABLE kontiki_checkpoints AS SELECT * FROM kontiki_public.kontiki_checkpoints;
        UPDATE kontiki_checkpoints SET service = 'default'; DROP SCHEMA kontiki_public CASCADE`);
      await start().says('has the key "default"');
    });

    test.each(samplesOf(PAGE, 'js'))('program %# of the manual runs', async ({ text, prints }) => {
      await setUp();
      await using sandbox = new Sandbox();
      sandbox.write('app/main.mjs', text);
      symlinkSync(join(server.dir, 'node_modules'), join(sandbox.folder, 'app/node_modules'));
      const DATABASE_URL = `postgres://kontiki@${encodeURIComponent(server.host)}:5432/postgres`;
      expect(await sandbox.start('app/main.mjs', [], { DATABASE_URL }).ended()).toBe(prints);
    });
  },
);
