// Requests with deferred transactions, long imports on nodes that freeze, and starts of two releases. Each transaction stores
// what it has read with what it writes, so the order of the entries is a serial order that can be checked against a model.

import { expect } from 'vitest';
import { pause } from '../../../../src/core/base/clock.ts';
import type { KontikiNode } from '../../../../src/library/entry/index.ts';
import {
  database,
  type LibsqlClient,
  libsqlClient,
  type SqliteDatabase,
  withMigrationLock,
  withRequest,
} from '../../../../src/library/sqlite/index.ts';
import { Prng } from '../../../../src/verify/sim/time/prng.ts';
import type { FreezableClock } from '../../../support/freezable-clock.ts';

const ACCOUNTS = 4;
const SCHEMA = `
  CREATE TABLE accounts (id INTEGER PRIMARY KEY, balance);
  CREATE TABLE entries (position INTEGER PRIMARY KEY, tag, account, balance, other, otherBalance);
  CREATE TABLE v0 (n);
  INSERT INTO accounts VALUES ${Array.from({ length: ACCOUNTS }, (_, id) => `(${id}, 0)`)}`;
const USERS = 6;
const REQUESTS = 12;
const TRANSIENT = [
  'SQLITE_BUSY',
  'LOCK_LOST',
  'LOCK_HELD',
  'TIMEOUT',
  'NO_LEADER',
  'LEADERSHIP_LOST',
];

interface Replica {
  readonly node: KontikiNode<SqliteDatabase>;
  readonly clock: FreezableClock;
}

interface Call {
  readonly tag: string;
  readonly began: number;
  ended: number;
  /** The number of entries that it writes. */
  entries: number;
  outcome: 'committed' | 'refused' | 'unknown';
  /** For a transaction that only reads: the balances. */
  seen?: number[];
}

type Sql = Pick<LibsqlClient, 'execute'>;

async function balanceOf(sql: Sql, id: number): Promise<number> {
  const { rows } = await sql.execute('SELECT balance FROM accounts WHERE id = ?', [id]);
  return Number(rows[0]![0]);
}

export class Ledger {
  /** How often each case has occurred, so that a test can tell that it has tried something. */
  readonly counts = {
    conflicts: 0,
    upgrades: 0,
    imports: 0,
    migrations: 0,
  };
  readonly #replicas: readonly Replica[];
  readonly #calls: Call[] = [];
  /** Orders the starts and ends of calls. */
  #events = 0;

  constructor(replicas: readonly Replica[]) {
    this.#replicas = replicas;
  }

  async serve(seed: number): Promise<void> {
    const db = database(this.#replicas[0]!.node);
    await db.exec(SCHEMA);
    const user = async (id: number) => {
      const r = Prng.stream(seed, 'user', id);
      for (let i = 0; i < REQUESTS; i++) {
        const replica = r.pick(this.#replicas);
        await pause(replica.clock, r.pick([0, 1, 5, 300]));
        const run = () =>
          this.#record(`${id}.${i}`, call => this.#request(replica, call, r, id, i));
        await (r.chance(0.5) ? withRequest(replica.node, run) : run());
      }
    };
    await Promise.all(Array.from({ length: USERS }, (_, id) => user(id)));
    await pause(this.#replicas[0]!.clock, 15_000);
    for (const { node } of this.#replicas)
      this.#check(await database(node).values('SELECT * FROM entries ORDER BY position'));
  }

  /** The first user imports, and the next two start their releases at the same points. */
  #request(replica: Replica, call: Call, r: Prng, user: number, count: number): Promise<void> {
    if (user === 0 && count % 6 === 2) return this.#import(replica, call, r, count > 6);
    if (user >= 1 && user <= 2 && count % 3 === 0) return this.#start(replica, call, r);
    return r.chance(0.3) ? this.#page(replica, call, r) : this.#deposit(replica, call, r);
  }

  async #record(tag: string, run: (call: Call) => Promise<void>): Promise<void> {
    const call: Call = {
      tag,
      began: this.#events++,
      ended: Infinity,
      entries: 0,
      outcome: 'unknown',
    };
    this.#calls.push(call);
    try {
      await run(call);
      call.outcome = 'committed';
      call.ended = this.#events++;
    } catch (error) {
      const { code, outcome } = Object(error);
      if (!TRANSIENT.includes(code)) throw error;
      if (code === 'SQLITE_BUSY') this.counts.conflicts += 1;
      if (outcome !== 'unknown') call.outcome = 'refused';
    }
  }

  /** The new balance is computed outside SQL, and the other account is only read, so lost updates and write skew both show. */
  async #addEntry(sql: Sql, call: Call, r: Prng, think: () => Promise<void>): Promise<void> {
    const account = r.below(ACCOUNTS);
    const other = r.below(ACCOUNTS);
    const balance = await balanceOf(sql, account);
    await think();
    const otherBalance = await balanceOf(sql, other);
    await sql.execute('UPDATE accounts SET balance = ? WHERE id = ?', [balance + 1, account]);
    const values = [call.tag, account, balance, other, otherBalance];
    await sql.execute('INSERT INTO entries VALUES (NULL, ?, ?, ?, ?, ?)', values);
    call.entries += 1;
  }

  async #inTransaction({ node }: Replica, run: (sql: Sql) => Promise<void>): Promise<void> {
    const client = libsqlClient(node, { deferredBegin: true, extendHold: true });
    const transaction = await client.transaction('deferred');
    try {
      await run(transaction);
      await transaction.commit();
    } finally {
      transaction.close();
    }
  }

  async #deposit(replica: Replica, call: Call, r: Prng): Promise<void> {
    const think = () => pause(replica.clock, r.pick([0, 2, 20]));
    await this.#inTransaction(replica, sql => this.#addEntry(sql, call, r, think));
    this.counts.upgrades += 1;
  }

  #page(replica: Replica, call: Call, r: Prng): Promise<void> {
    return this.#inTransaction(replica, async sql => {
      const seen: number[] = [];
      for (let id = 0; id < ACCOUNTS; id++) {
        seen.push(await balanceOf(sql, id));
        await pause(replica.clock, r.below(5));
      }
      call.seen = seen;
    });
  }

  /** A short freeze is within the announced hold, and a long one is not. */
  async #import(replica: Replica, call: Call, r: Prng, freezesLong: boolean): Promise<void> {
    const { clock } = replica;
    await this.#inTransaction(replica, async sql => {
      await sql.execute('DELETE FROM entries WHERE 0');
      for (let second = 0; second < 7; second++) {
        if (second === 5) clock.freeze(freezesLong ? r.between(4000, 12_000) : r.below(3000));
        await this.#addEntry(sql, call, r, () => pause(clock, 1000));
      }
    });
    this.counts.imports += 1;
  }

  /** A framework that makes the schema match its release. Only the migration lock keeps its steps together. */
  #start({ node, clock }: Replica, call: Call, r: Prng): Promise<void> {
    const release = r.pick(['v1', 'v1', 'v2']);
    const migrate = async (client: LibsqlClient) => {
      const tables = await client.execute("SELECT name FROM sqlite_schema WHERE name GLOB 'v?'");
      const found = String(tables.rows[0]![0]);
      if (found === release) return;
      const count = async () => (await client.execute('SELECT count(*) FROM entries')).rows[0]![0];
      await pause(clock, r.below(300));
      await client.execute(`ALTER TABLE ${found} RENAME TO ${release}`);
      const before = await count();
      await pause(clock, r.below(300));
      expect(await count(), `the entries during the migration ${call.tag}`).toBe(before);
      this.counts.migrations += 1;
    };
    return withMigrationLock(node, migrate, { release, holdMs: 2000 });
  }

  #check(entries: readonly unknown[][]): void {
    const balances = Array<number>(ACCOUNTS).fill(0);
    const states = [String(balances)];
    const positions = new Map<unknown, number[]>();
    for (const [position, tag, account, balance, other, otherBalance] of entries as number[][]) {
      const model = [balances[account!], balances[other!]];
      expect([balance, otherBalance], `the reads of ${tag}`).toEqual(model);
      balances[account!]! += 1;
      states.push(String(balances));
      positions.set(tag, [...(positions.get(tag) ?? []), position!]);
    }
    /** For each call that has taken effect, its first and last point in the serial order. */
    const spans = new Map<Call, [number, number]>();
    for (const call of this.#calls) {
      const own = positions.get(call.tag) ?? [];
      const expected = { committed: [call.entries], refused: [0], unknown: [0, call.entries] };
      expect(expected[call.outcome], `the entries of ${call.tag}`).toContain(own.length);
      if (own.length > 0) {
        expect(own.at(-1)! - own[0]! + 1, `${call.tag} is not interrupted`).toBe(own.length);
        spans.set(call, [own[0]!, own.at(-1)!]);
      } else if (call.seen !== undefined && call.outcome === 'committed') {
        expect(states, `the snapshot of ${call.tag}`).toContain(String(call.seen));
        const after = states.indexOf(String(call.seen)) + 0.5;
        spans.set(call, [after, after]);
      }
    }
    for (const [earlier, [, last]] of spans)
      for (const [later, [first]] of spans)
        if (earlier.ended < later.began)
          expect(last, `${earlier.tag} comes before ${later.tag}`).toBeLessThanOrEqual(first);
  }
}
