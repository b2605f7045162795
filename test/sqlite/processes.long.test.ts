// Real processes with SQLite keep every acknowledged transfer exactly once, while callers retry with idempotency keys.

import { type ChildProcess, fork, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { freePorts, removeDirectory, temporaryDirectory } from '../support/process-ports.ts';
import { pause, until } from '../support/process-wait.ts';
import { IS_PROOF } from '../support/proof.ts';
import { HAS_SQLITE } from './bank.ts';

const IDS = [1, 2, 3];
const WAIT_MS = 90_000;

interface State {
  readonly schemaVersion: number;
  readonly balances: readonly { balance: number }[];
  readonly transfers: readonly { rowid: number; number: number; at?: string | null }[];
}

class Bank {
  readonly root = temporaryDirectory();
  readonly errors = new Map<number, string>();
  readonly #processes = new Map<number, ChildProcess>();
  readonly #answers = new Map<number, (answer: { value?: unknown; error?: string }) => void>();
  /** The row that each acknowledged transfer has got. */
  readonly #rows = new Map<number, number>();
  #peers = {};
  #calls = 0;
  #numbers = 0;
  #callers: Promise<unknown> = Promise.resolve();
  #isRunning = true;
  #isOver = false;

  constructor() {
    onTestFinished(async () => {
      this.#isOver = true;
      await this.stop('SIGKILL', ...this.#processes.keys());
      removeDirectory(this.root);
    });
  }

  async begin(bytes: number): Promise<void> {
    const ports = await freePorts(3);
    this.#peers = Object.fromEntries(IDS.map((id, i) => [id, `127.0.0.1:${ports[i]}`]));
    await Promise.all(IDS.map(id => this.start(id)));
    this.#callers = Promise.all(Array.from({ length: 8 }, () => this.#transfer(bytes)));
    await this.progress();
  }

  async start(id: number, version = 1): Promise<void> {
    const options = { id, version, peers: this.#peers, directory: join(this.root, `${id}`) };
    const file = join(import.meta.dirname, 'bank-process.mjs');
    const child = fork(file, [JSON.stringify(options)], { silent: true, execArgv: [] });
    this.#processes.set(id, child.setMaxListeners(100));
    this.errors.set(id, '');
    child.stderr!.on('data', text => this.errors.set(id, this.errors.get(id) + text));
    child.on('message', (answer: { call: number }) =>
      this.#answers.get(answer.call)?.(answer as never),
    );
    child.on('close', () => this.#processes.delete(id));
    await Promise.race([once(child, 'message'), once(child, 'close')]);
    expect(this.isRunning(id), this.errors.get(id)).toBe(true);
  }

  isRunning(id: number): boolean {
    return this.#processes.has(id);
  }

  async stop(signal: NodeJS.Signals, ...ids: number[]): Promise<void> {
    const children = ids.flatMap(id => this.#processes.get(id) ?? []);
    for (const child of children) child.kill(signal);
    await Promise.all(children.map(child => once(child, 'close')));
  }

  leader(): Promise<number> {
    return until(
      'a node leads',
      async () => {
        for (const id of IDS) if (await this.#call(id, 'isLeader').catch(() => false)) return id;
        return null;
      },
      WAIT_MS,
    );
  }

  async progress(transfers = 300): Promise<void> {
    const wanted = this.#rows.size + transfers;
    await until('transfers are acknowledged', () => this.#rows.size >= wanted, WAIT_MS);
  }

  state(id: number): Promise<State> {
    return until(`node ${id} reads`, () => this.#call<State>(id, 'state'), WAIT_MS);
  }

  /** Lets the callers finish, and compares each node with their answers. */
  async check(): Promise<State> {
    this.#isRunning = false;
    await this.#callers;
    const [state, ...others] = await Promise.all(IDS.map(id => this.state(id)));
    const { size } = this.#rows;
    expect(state!.transfers).toHaveLength(size);
    expect(new Map(state!.transfers.map(({ number, rowid }) => [number, rowid]))).toEqual(
      this.#rows,
    );
    expect(state!.balances).toEqual([{ balance: -size }, { balance: size }]);
    expect(others).toEqual([state, state]);
    return state!;
  }

  async #transfer(bytes: number): Promise<void> {
    while (this.#isRunning && !this.#isOver) {
      const number = ++this.#numbers;
      for (let attempt = number; !this.#rows.has(number) && !this.#isOver; attempt++) {
        await this.#call<number>(IDS[attempt % 3]!, 'transfer', number, bytes).then(
          row => this.#rows.set(number, row),
          () => pause(20),
        );
      }
    }
  }

  #call<T>(id: number, name: string, ...args: unknown[]): Promise<T> {
    const [child, call] = [this.#processes.get(id), ++this.#calls];
    return new Promise((resolve, reject) => {
      if (child === undefined) return reject(new Error(this.errors.get(id)));
      const answered = ({ value, error }: { value?: unknown; error?: string }) => {
        this.#answers.delete(call);
        child.off('close', ended);
        if (error === undefined) resolve(value as T);
        else reject(new Error(error));
      };
      const ended = () => answered({ error: 'the process has ended' });
      this.#answers.set(call, answered);
      child.on('close', ended).send({ call, name, args }, error => error && ended());
    });
  }
}

describe.skipIf(!HAS_SQLITE)('processes with SQLite', { timeout: 600_000 }, () => {
  test('kill -9 of the leader, of a follower and of all', async () => {
    const bank = new Bank();
    await bank.begin(20_000);
    for (let round = 0; round < (IS_PROOF ? 3 : 1); round++) {
      for (const offset of [0, 1]) {
        const victim = (((await bank.leader()) + offset - 1) % 3) + 1;
        await bank.stop('SIGKILL', victim);
        await bank.progress();
        await bank.start(victim);
        await bank.state(victim);
      }
      await bank.stop('SIGKILL', ...IDS);
      await Promise.all(IDS.map(id => bank.start(id)));
      await bank.progress();
    }
    await bank.check();
  });

  test('a migration in a rolling update', async () => {
    const bank = new Bank();
    await bank.begin(10);
    for (const id of IDS) {
      expect((await bank.state(id)).schemaVersion).toBe(1);
      await bank.stop('SIGTERM', id);
      await bank.start(id, 2);
      await bank.progress(100);
    }
    await until('it has migrated', async () => (await bank.state(1)).schemaVersion === 2, WAIT_MS);
    await bank.progress(100);
    const { transfers } = await bank.check();
    expect([transfers[0]!.at, typeof transfers.at(-1)!.at]).toEqual([null, 'string']);
  });

  // Mounting needs special rights, which the proof has.
  if (IS_PROOF)
    test('a full disk under the database stops its node only', async () => {
      const bank = new Bank();
      const small = join(bank.root, '3/db');
      mkdirSync(small, { recursive: true });
      const mount = (options: string) =>
        expect(spawnSync('mount', ['-t', 'tmpfs', '-o', options, 'tmpfs', small]).status).toBe(0);
      mount('size=24m');
      try {
        await bank.begin(20_000);
        await until('node 3 stops', () => !bank.isRunning(3), WAIT_MS);
        expect(bank.errors.get(3)).toMatch(/STORAGE_FULL.*Free some space/);
        await bank.progress();
        mount('remount,size=1g');
        await bank.start(3);
        await bank.check();
      } finally {
        await bank.stop('SIGKILL', 3);
        spawnSync('umount', [small]);
      }
    });
});
