// Three whole nodes in virtual time, whose databases are real files, and the faults of the model test. Virtual time does
// not advance while a fault waits for a file, so a seed always gives the same run.

import { join } from 'node:path';
import { expect, vi } from 'vitest';
import { describeMachine } from '../../../../src/library/node/interfaces/description.ts';
import {
  database,
  type SqlClient,
  type SqliteDatabase,
  sqliteDatabase,
} from '../../../../src/library/sqlite/index.ts';
import { type NativeDatabase, sqlite } from '../../../../src/library/sqlite/native.ts';
import type { Prng } from '../../../../src/verify/sim/time/prng.ts';
import { TestCluster } from '../../../../src/verify/testing/test-cluster.ts';
import { removeDirectory, temporaryDirectory } from '../../../support/process-ports.ts';
import { stateOf, withImage } from './plain.ts';

export const IDS: readonly number[] = [1, 2, 3];
const OFTEN = ['read', 'drop the draft', 'commit by the timer', 'scan', 'wait', 'reopen'] as const;
const SELDOM = ['copy', 'crash', 'move the lock'] as const;
export type Fault = (typeof OFTEN)[number] | (typeof SELDOM)[number];

export function drawFault(random: Prng): Fault {
  return random.pick<Fault>(random.chance(0.06) ? SELDOM : OFTEN);
}

interface Replica {
  readonly machine: SqliteDatabase;
  readonly directory: string | null;
}

export class Replicas {
  readonly cluster: TestCluster<SqliteDatabase>;
  /** The states that reads have seen during transactions. */
  readonly reads: string[][] = [];
  readonly #random: Prng;
  readonly #root: string | null;
  readonly #replicas = new Map<number, Replica>();
  /** The nodes whose machines are opened next. */
  readonly #starting = [...IDS];
  #starts = 0;

  constructor(random: Prng) {
    vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval', 'performance'] });
    this.#random = random;
    this.#root = random.chance(0.85) ? temporaryDirectory() : null;
    this.cluster = new TestCluster(IDS.length, {
      machine: () => this.#createMachine(),
      seed: random.u32(),
      requestTimeoutMs: 20_000,
      logger: { warn() {} },
    });
  }

  db(id: number): SqlClient {
    return database(this.cluster.node(id));
  }

  state(id: number, count?: number): string[] {
    return stateOf(sql => this.#machine(id).db.prepare(sql).all(), count);
  }

  async catchUp(): Promise<void> {
    await this.cluster.run(Promise.all(this.cluster.nodes.map(node => node.read(() => {}))));
  }

  /** @param holder The node whose transaction waits meanwhile. */
  async inject(fault: Fault, holder: number): Promise<unknown> {
    const { cluster } = this;
    const others = IDS.filter(id => id !== holder);
    const other = this.#random.pick(others);
    const any = this.#random.pick(IDS);
    switch (fault) {
      case 'read':
        return this.reads.push(this.state(holder, this.#random.pick([8, undefined])));
      case 'drop the draft':
        return this.#machine(holder).flush();
      case 'commit by the timer':
        return vi.advanceTimersByTime(40);
      case 'scan':
        return describeMachine(this.#machine(holder)).scanner!.scan(null);
      case 'wait':
        return cluster.tick(this.#random.pick([30, 300]));
      case 'reopen':
        if (this.#root === null) return;
        await this.#machine(other).close();
        return this.#machine(other).open(null, error => expect.unreachable(String(error)));
      case 'copy':
        await this.#settle();
        return this.#machine(other).importState(this.#machine(holder).exportState(), new Map());
      case 'crash':
        await this.#settle();
        await this.#machine(any).close();
        await cluster.crash(any);
        this.#starting.push(any);
        await cluster.restart(any);
        return this.catchUp();
      case 'move the lock':
        cluster.partition(others);
        await cluster.run(this.db(other).transaction(() => {}));
        cluster.heal();
        return this.catchUp();
    }
  }

  async integrityOf(id: number): Promise<unknown> {
    const { machine, directory } = this.#replicas.get(id)!;
    const check = (db: NativeDatabase) =>
      db.prepare('PRAGMA integrity_check').get()!['integrity_check'];
    if (directory === null)
      for await (const image of machine.exportState()) return withImage(image, check);
    await machine.flush();
    const db = new (sqlite().DatabaseSync)(join(directory!, 'state.sqlite'));
    try {
      return check(db);
    } finally {
      db.close();
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    try {
      for (const { machine } of this.#replicas.values()) await machine.close();
      await this.cluster.close();
    } finally {
      vi.useRealTimers();
      if (this.#root !== null) removeDirectory(this.#root);
    }
  }

  /** Lets all nodes apply the finished transactions of the batch. */
  async #settle(): Promise<void> {
    await this.cluster.tick(100);
    await this.catchUp();
  }

  #machine(id: number): SqliteDatabase {
    return this.#replicas.get(id)!.machine;
  }

  /** After a crash the directory is a new one, and the node replays its whole log. */
  #createMachine(): SqliteDatabase {
    const id = this.#starting.shift()!;
    const machine = sqliteDatabase();
    const directory = this.#root && join(this.#root, String(++this.#starts));
    const open = machine.open.bind(machine);
    machine.open = (_, failed) => open(directory, failed);
    this.#replicas.set(id, { machine, directory });
    return machine;
  }
}
