// A bank in three processes, whose callers retry each transfer with its idempotency key until it is acknowledged.

import { fork } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { freePorts, removeDirectory, temporaryDirectory } from '../../support/process-ports.ts';
import { pause, until } from '../../support/process-wait.ts';
import { RunningProgram } from '../../support/running-program.ts';
import { testMode } from '../../support/virtual-thread.ts';

export const IDS = [1, 2, 3];
export const WAIT_MS = 90_000;

interface State {
  readonly schemaVersion: number;
  readonly balances: readonly { balance: number }[];
  readonly transfers: readonly { rowid: number; number: number; at?: string | null }[];
}

/** The options of all nodes. An undefined one has its default. */
export interface Settings {
  readonly leaseReads?: boolean;
  readonly thread?: boolean | undefined;
}

export class Bank {
  readonly root = temporaryDirectory();
  /** The last process of each node. */
  readonly #processes = new Map<number, RunningProgram>();
  readonly #answers = new Map<number, (answer: { value?: unknown; error?: string }) => void>();
  /** The row that each acknowledged transfer has got. */
  readonly #rows = new Map<number, number>();
  readonly #program: string;
  readonly #settings: Settings;
  /** The most transfers that any caller has learned of. */
  #known = 0;
  readonly #stalePages: string[] = [];
  #pages = 0;
  #peers = {};
  #calls = 0;
  #numbers = 0;
  #callers: Promise<unknown> = Promise.resolve();
  #isRunning = true;
  #isOver = false;

  constructor(program = 'bank-process.mjs', settings: Settings = {}) {
    this.#settings = settings;
    this.#program = program;
    onTestFinished(async () => {
      this.#isOver = true;
      await this.stop('SIGKILL', ...this.#processes.keys());
      removeDirectory(this.root);
    });
  }

  async startAll(): Promise<void> {
    const ports = await freePorts(3);
    this.#peers = Object.fromEntries(IDS.map((id, i) => [id, `127.0.0.1:${ports[i]}`]));
    await Promise.all(IDS.map(id => this.start(id)));
  }

  async begin(bytes: number, transfers?: number): Promise<void> {
    await this.startAll();
    this.#callers = Promise.all(Array.from({ length: 8 }, () => this.#transfer(bytes)));
    await this.progress(transfers);
  }

  async start(id: number, version = 1): Promise<void> {
    const options = {
      id,
      version,
      thread: testMode.usesThread,
      peers: this.#peers,
      directory: join(this.root, `${id}`),
      ...this.#settings,
    };
    const file = join(import.meta.dirname, this.#program);
    const child = fork(file, [JSON.stringify(options)], { silent: true, execArgv: [] });
    this.#processes.set(id, new RunningProgram(child.setMaxListeners(100)));
    child.on('message', (answer: { call: number }) =>
      this.#answers.get(answer.call)?.(answer as never),
    );
    await Promise.race([once(child, 'message'), once(child, 'close')]);
    expect(this.isRunning(id), this.log(id)).toBe(true);
  }

  isRunning(id: number): boolean {
    return this.#processes.get(id)?.isClosed === false;
  }

  /** Linux only. */
  isStopped(id: number): boolean {
    return /\) T /.test(readFileSync(`/proc/${this.#processes.get(id)!.child.pid}/stat`, 'utf8'));
  }

  log(id: number): string {
    return this.#processes.get(id)?.log ?? '';
  }

  async stop(signal: NodeJS.Signals, ...ids: number[]): Promise<void> {
    await Promise.all(ids.map(id => this.#processes.get(id)?.kill(signal)));
  }

  signal(id: number, signal: NodeJS.Signals): void {
    this.#processes.get(id)!.child.kill(signal);
  }

  leader(): Promise<number> {
    return until(
      'a node leads',
      async () => {
        for (const id of IDS) if (await this.call(id, 'isLeader').catch(() => false)) return id;
        return null;
      },
      WAIT_MS,
    );
  }

  /** Replaces the callers that wait for a frozen or isolated node. */
  addCallerBeside(avoided: number): void {
    this.#callers = Promise.all([
      this.#callers,
      this.#transfer(
        10,
        IDS.filter(id => id !== avoided),
      ),
    ]);
  }

  /** Adds a reader for each node. Its pages must see all that was known when they began, and never go back. */
  addReaders(): void {
    this.#callers = Promise.all([this.#callers, ...IDS.map(id => this.#readPages(id))]);
  }

  async progress(transfers = 300): Promise<void> {
    const wanted = this.#rows.size + transfers;
    await until('transfers are acknowledged', () => this.#rows.size >= wanted, WAIT_MS);
  }

  state(id: number): Promise<State> {
    return until(`node ${id} reads`, () => this.call<State>(id, 'state'), WAIT_MS);
  }

  /** Lets the callers finish, and compares each node with their answers. */
  async check(): Promise<State> {
    this.#isRunning = false;
    await this.#callers;
    expect(this.#stalePages, `of ${this.#pages} pages`).toEqual([]);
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

  async #transfer(bytes: number, ids = IDS): Promise<void> {
    while (this.#isRunning && !this.#isOver) {
      const number = ++this.#numbers;
      for (let attempt = number; !this.#rows.has(number) && !this.#isOver; attempt++) {
        await this.call<number>(ids[attempt % ids.length]!, 'transfer', number, bytes).then(
          row => {
            this.#rows.set(number, row);
            this.#known = Math.max(this.#known, row);
          },
          () => pause(20),
        );
      }
    }
  }

  async #readPages(id: number): Promise<void> {
    while (this.#isRunning && !this.#isOver) {
      const known = this.#known;
      const counts = await this.call<number[]>(id, 'page').catch(() => null);
      if (counts !== null) {
        this.#pages += 1;
        if (counts.some((count, i) => count < (counts[i - 1] ?? known)))
          this.#stalePages.push(`node ${id} has read ${counts} after ${known}`);
        this.#known = Math.max(this.#known, ...counts);
      }
      await pause(5);
    }
  }

  call<T>(id: number, name: string, ...args: unknown[]): Promise<T> {
    const child = this.#processes.get(id)?.child;
    const call = ++this.#calls;
    return new Promise((resolve, reject) => {
      if (child === undefined || !this.isRunning(id)) return reject(new Error(this.log(id)));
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
