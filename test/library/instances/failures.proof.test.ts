// The table of pauses in docs/reference/guarantees.md, with real processes and each built-in store. A stopped process
// imitates a failed machine.

import { randomUUID } from 'node:crypto';
import { mkdirSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { WIRE_VERSION } from '../../../src/core/engine/wire/message.ts';
import { freePorts } from '../../support/process-ports.ts';
import { pause, until } from '../../support/process-wait.ts';
import { onQuietMachine } from '../../support/proof.ts';
import { buildReleased, hasHistory, LAST_RELEASE } from '../../support/released.ts';
import { requirement } from '../../support/requirements.ts';
import { INITDB, PGBOUNCER, PostgresServer } from './postgres-server.ts';
import { Replicas, type ServiceReplica } from './replicas.ts';

interface Store {
  readonly location: string;
  empty(): Promise<void>;
  setDown(isDown: boolean): Promise<void>;
}

const STORES = ['a directory', 'PostgreSQL', 'PgBouncer'] as const;
type StoreKind = (typeof STORES)[number];

const BOUND_MS = { crash: 5000, silence: 15_000, storeDown: 3000 };
const DAY_MS = 86_400_000;
const WAIT_MS = 90_000;
const OPTIONS = { timeout: 600_000 };
const hasPrograms =
  requirement('postgresql', INITDB !== undefined) &&
  requirement('pgbouncer', PGBOUNCER !== undefined);

let server: PostgresServer;
let poolerPort: number;

async function sql(text: string, database = 'postgres'): Promise<Record<string, unknown>[]> {
  const pool = server.pool({ database });
  return (await pool.query(text).finally(() => pool.end())).rows;
}

async function newStore(kind: StoreKind): Promise<Store> {
  const name = `store_${randomUUID().slice(0, 8)}`;
  if (kind === 'a directory') {
    const location = join(server.dir, name);
    const away = join(server.dir, `${name}-away`);
    mkdirSync(location);
    return {
      location,
      async empty() {
        for (const entry of readdirSync(location))
          rmSync(join(location, entry), { recursive: true, force: true, maxRetries: 10 });
      },
      setDown: async isDown => (isDown ? renameSync(location, away) : renameSync(away, location)),
    };
  }
  await sql(`CREATE DATABASE ${name}`);
  const port = kind === 'PgBouncer' ? poolerPort : 5432;
  return {
    location: `postgres://kontiki@localhost:${port}/${name}?host=${server.host}`,
    empty: async () => void (await sql('DROP SCHEMA kontiki_public CASCADE', name)),
    async setDown(isDown) {
      await sql(`ALTER DATABASE ${name} ALLOW_CONNECTIONS ${!isDown}`);
      if (isDown)
        await sql(
          `SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = '${name}'`,
        );
    },
  };
}

class Service extends Replicas {
  readonly store: Store;
  readonly #kind: StoreKind;
  readonly #peers: readonly string[];

  private constructor(kind: StoreKind, store: Store, peers: readonly string[]) {
    super(store.location, server.dir);
    this.store = store;
    this.#kind = kind;
    this.#peers = peers;
  }

  static async on(kind: StoreKind): Promise<Service> {
    const peers = (await freePorts(4)).map(port => `127.0.0.1:${port}`).sort();
    return new Service(kind, await newStore(kind), peers);
  }

  /** Starts a replica at one of the listed addresses. */
  at(place: number, options: object = {}, library?: string): Promise<ServiceReplica> {
    return this.start({ peers: this.#peers, address: this.#peers[place], ...options }, library);
  }

  /** Connected replicas that have taken orders and run jobs, the leader first. */
  async running(count: number, library?: string): Promise<[ServiceReplica, ServiceReplica]> {
    const places = Array.from({ length: count }, (_, place) => place);
    const replicas = await Promise.all(places.map(place => this.at(place, {}, library)));
    await Promise.all(replicas.map(working));
    await until('all vote', async () => (await replicas[0]!.call('voters')) === count, WAIT_MS);
    if (!(await replicas[0]!.call('isLeader'))) replicas.reverse();
    return replicas as [ServiceReplica, ServiceReplica];
  }

  /** A run in progress would wait for its own TTL in addition. */
  async betweenRuns(): Promise<void> {
    const { length } = this.all('run');
    await until('a job runs', () => this.all('run').length > length, WAIT_MS);
    await pause(400);
  }

  /** Expects that the replica writes, locks and runs jobs again within the bound, and lacks nothing. */
  async expectResumed(what: string, replica: ServiceReplica, from: number, boundMs: number) {
    const calls = () =>
      Promise.all([replica.call('remind', randomUUID()), replica.call('lock', 'report')]);
    await until('a write and a lock work', calls, WAIT_MS);
    const callMs = Date.now() - from;
    const runMs = await replica.msUntil('run', from);
    this.print(`${what}: calls after ${callMs} ms, jobs after ${runMs} ms`);
    expect(await this.lostWrites(replica)).toEqual([]);
    onQuietMachine(() => {
      expect(callMs).toBeLessThanOrEqual(boundMs);
      // The job is due only once a second.
      expect(runMs).toBeLessThanOrEqual(boundMs + 1000);
    });
  }

  print(text: string): void {
    console.log(`${this.#kind}, ${text}`);
  }
}

async function working(replica: ServiceReplica): Promise<ServiceReplica> {
  await replica.msUntil('ready');
  await replica.call('takeOrders');
  await replica.msUntil('locked');
  return replica;
}

describe.runIf(hasPrograms)('with a store', OPTIONS, () => {
  beforeAll(async () => {
    server = new PostgresServer();
    await server.start();
    poolerPort = await server.startPooler(5);
  }, 300_000);
  afterAll(() => server.stop());

  describe.each(STORES)('%s', kind => {
    test('the only replica crashes again and again, after it has released a long lock', async () => {
      await using service = await Service.on(kind);
      let [replica] = await service.running(1);
      await replica.call('lock', 'report', { ttlMs: 3_600_000 });
      for (let crash = 1; crash <= 2; crash++) {
        await service.betweenRuns();
        await replica.end();
        replica = await service.at(0);
        await service.expectResumed(
          'the only one crashes',
          replica,
          replica.joinedAt,
          BOUND_MS.crash,
        );
        await working(replica);
      }
    });

    test('two replicas crash at once', async () => {
      await using service = await Service.on(kind);
      const replicas = await service.running(2);
      await service.betweenRuns();
      await Promise.all(replicas.map(replica => replica.end()));
      const next = await service.at(2);
      await service.expectResumed('both crash', next, next.joinedAt, BOUND_MS.crash);
    });

    test.each([
      ['leader', 'SIGKILL', BOUND_MS.crash],
      ['follower', 'SIGKILL', BOUND_MS.crash],
      ['leader', 'SIGSTOP', BOUND_MS.silence],
      ['follower', 'SIGSTOP', BOUND_MS.silence],
    ] as const)('the %s of two gets %s, and stays listed', async (role, signal, boundMs) => {
      await using service = await Service.on(kind);
      const [leader, follower] = await service.running(2);
      const [victim, survivor] = role === 'leader' ? [leader, follower] : [follower, leader];
      await service.betweenRuns();
      victim.signal(signal);
      await service.expectResumed(`${signal} of the ${role}`, survivor, Date.now(), boundMs);
    });

    test('the only replica goes silent, and stays listed', async () => {
      await using service = await Service.on(kind);
      const [silent] = await service.running(1);
      await service.betweenRuns();
      silent.signal('SIGSTOP');
      const next = await service.at(1);
      await service.expectResumed('the only one is silent', next, next.joinedAt, BOUND_MS.silence);
    });

    test('the new replica of a rollout keeps crashing', async () => {
      await using service = await Service.on(kind);
      const [healthy] = await service.running(1);
      await healthy.call('hold', 'leader', { ttlMs: 20_000 });
      for (let crash = 1; crash <= 2; crash++) {
        const bad = await service.at(1);
        await until('both vote', async () => (await healthy.call('voters')) === 2, WAIT_MS);
        await service.betweenRuns();
        await bad.end();
        await service.expectResumed('a new one crashes', healthy, Date.now(), BOUND_MS.crash);
      }
      expect(service.all('lost')).toEqual([]);
    });

    test('a web replica and a worker cannot reach each other', async () => {
      await using service = await Service.on(kind);
      const web = await working(await service.start({ runJobs: false }));
      const worker = await working(await service.start());
      await web.call('remind', 'soon', 500);
      await Promise.all(['run', 'mail'].map(what => worker.msUntil(what)));
      const times = worker.all('set').map(({ tookMs }) => tookMs!);
      service.print(`writes of a standby: at most ${Math.max(...times)} ms`);
      expect([web.all('run'), await service.lostWrites(worker)]).toEqual([[], []]);
      onQuietMachine(() => expect(service.all('failed')).toEqual([]));
    });

    test('the store is emptied under a running replica', async () => {
      await using service = await Service.on(kind);
      const [first] = await service.running(1);
      await service.store.empty();
      const isReported = async () => (await first.problems()).includes('STORE_LOST_DATA');
      await until('the loss is reported', isReported, WAIT_MS);
      await first.call('remind', 'later');
      await service.betweenRuns();
      await first.end();
      const next = await service.at(0);
      await service.expectResumed('a crash after the loss', next, next.joinedAt, BOUND_MS.crash);
    });

    test('the store is down while two replicas are connected', async () => {
      await using service = await Service.on(kind);
      const replicas = await service.running(2);
      await service.store.setDown(true);
      await pause(12_000);
      await service.store.setDown(false);
      const from = Date.now();
      const pauses = await Promise.all(replicas.map(replica => replica.msUntil('locked', from)));
      const isWell = async () => (await replicas[0].problems()).length === 0;
      await until('the store has caught up', isWell, WAIT_MS);
      const pauseMs = Math.max(...pauses);
      service.print(`an outage: calls worked ${pauseMs} ms after its end`);
      await Promise.all(replicas.map(replica => replica.end()));
      const next = await service.at(0);
      await next.msUntil('ready');
      expect(await service.lostWrites(next)).toEqual([]);
      // PgBouncer tries a failed login again only after server_login_retry, which is 15 s.
      const boundMs = BOUND_MS.storeDown + (kind === 'PgBouncer' ? 15_000 - 12_000 : 0);
      onQuietMachine(() => expect(pauseMs).toBeLessThanOrEqual(boundMs));
    });
  });

  test('1,000 reminders and a job each second cause little write-ahead log', async () => {
    await using service = await Service.on('PgBouncer');
    const replica = await service.at(0);
    await replica.msUntil('ready');
    await replica.call('remindMany', 1000);
    const atNextCheckpoint = async () => {
      const count = await replica.call<number>('checkpoints');
      while ((await replica.call('checkpoints')) === count) await pause(1000);
      const [row] = await sql("SELECT pg_current_wal_lsn() - '0/0' AS bytes");
      return { bytes: Number(row!['bytes']), at: Date.now() };
    };
    // From one checkpoint to the next, so that the figure includes exactly one.
    const from = await atNextCheckpoint();
    const to = await atNextCheckpoint();
    const perDay = ((to.bytes - from.bytes) / (to.at - from.at)) * DAY_MS;
    service.print(`${(perDay / 1e9).toFixed(2)} GB of write-ahead log a day`);
    expect(perDay).toBeLessThan(0.5e9);
  });

  test.runIf(hasHistory())(
    'a rolling update from the last release with standbys, its rollback, and the final update',
    async () => {
      await using service = await Service.on('PgBouncer');
      const older = await buildReleased(LAST_RELEASE, 'node/index');
      const start = async (options: object, library?: string) =>
        working(await service.start(options, library));
      const replicas = [await start({}, older), await start({}, older)];
      const rollOut = async (options: object, library?: string) => {
        for (const old of replicas.splice(0)) {
          replicas.push(await start(options, library));
          await old.end('SIGTERM');
          await replicas.at(-1)!.msUntil('locked', Date.now());
        }
        expect(await service.lostWrites(replicas[0]!)).toEqual([]);
        const codes = service.all('failed').flatMap(({ key }) => (key === 'STOPPED' ? [] : key));
        service.print(
          `a rollout, errors of running replicas so far: ${codes.join(', ') || 'none'}`,
        );
      };
      await rollOut({ finishUpgrade: false });
      await rollOut({}, older);
      await rollOut({});
    },
  );

  test('an idle service makes few round trips', async () => {
    await using service = await Service.on('PostgreSQL');
    const replicas: ServiceReplica[] = [];
    for (const [what, perDayMax] of [
      ['one replica', 0.33e6],
      ['with a standby', 0.95e6],
    ] as const) {
      replicas.push(await service.start({ runJobs: false }));
      await replicas.at(-1)!.msUntil('ready');
      await pause(8000);
      const counts = await Promise.all(replicas.map(one => one.call<number>('roundTrips', 30_000)));
      const perDay = (counts.reduce((a, b) => a + b) / 30_000) * DAY_MS;
      service.print(`idle, ${what}: ${(perDay / 1e6).toFixed(2)} million round trips a day`);
      expect(perDay).toBeLessThan(perDayMax);
    }
    expect(service.all('log')).toEqual([]);
  });

  test.runIf(hasHistory())(
    'an upgrade from the last release, a crash, and a rollback that comes too late',
    async () => {
      await using service = await Service.on('a directory');
      const older = await buildReleased(LAST_RELEASE, 'node/index');
      const replicas = [];
      for (const [i, old] of (await service.running(2, older)).entries()) {
        replicas.push(await working(await service.at(2 + i)));
        await old.end('SIGTERM');
      }
      const last = replicas.at(-1)!;
      await until(
        'the upgrade is finished',
        async () => (await last.call('format')) === WIRE_VERSION,
        WAIT_MS,
      );
      await last.msUntil('locked', Date.now() + 1000);
      await Promise.all(replicas.map(replica => replica.end()));
      // The first address of the list would propose the next cluster.
      const stuck = await service.at(0, {}, older);
      const isStuck = () => stuck.all('log').some(({ text }) => text!.includes('newer release'));
      await until('the older release fails on the checkpoint', isStuck, WAIT_MS);
      const next = await service.at(1);
      await next.msUntil('ready');
      expect(await service.lostWrites(next)).toEqual([]);
    },
  );
});
