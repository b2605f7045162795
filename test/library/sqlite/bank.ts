// A small bank in SQLite, in two versions, and a cluster of it on real files in one process.

import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { memoryAddress } from '../../../src/core/transport/memory.ts';
import {
  createNode,
  fileStorage,
  type KontikiNode,
  MemoryNetwork,
  memoryTransport,
  type NodeOptions,
} from '../../../src/library/entry/index.ts';
import { checkOpenOptions } from '../../../src/library/node/open/open-node.ts';
import { nodeSurroundings } from '../../../src/library/node/open/system-surroundings.ts';
import {
  type Database,
  type SqliteContext,
  sqliteMachine,
} from '../../../src/library/sqlite/index.ts';
import { removeDirectory, temporaryDirectory } from '../../support/process-ports.ts';
import { until } from '../../support/process-wait.ts';
import { openInVirtualThread, testMode } from '../../support/virtual-thread.ts';

export const FIRST = `
  CREATE TABLE accounts (id TEXT PRIMARY KEY, balance INTEGER NOT NULL CHECK (balance >= 0));
  CREATE TABLE files (data BLOB)`;
export const SECOND = 'ALTER TABLE accounts ADD COLUMN note TEXT';

export const COMMANDS = {
  open(db: Database, { id, balance }: { id: string; balance: number }) {
    db.prepare('INSERT INTO accounts (id, balance) VALUES (?, ?)').run(id, balance);
  },
  transfer(db: Database, { from, to, amount }: { from: string; to: string; amount: number }) {
    const add = db.prepare<{ balance: number }>(
      'UPDATE accounts SET balance = balance + ? WHERE id = ? RETURNING balance',
    );
    add.get(amount, to);
    return add.get(-amount, from)!.balance;
  },
  store(db: Database, { bytes }: { bytes: number }) {
    db.prepare('INSERT INTO files VALUES (zeroblob(?))').run(bytes);
  },
};

export function note(db: Database, { id, text }: { id: string; text: string }, _: SqliteContext) {
  return db.prepare('UPDATE accounts SET note = ? WHERE id = ?').run(text, id).changes;
}

export const bank = () => sqliteMachine({ migrations: [FIRST], commands: COMMANDS });
export const bankWithNotes = (second = SECOND) =>
  sqliteMachine({ migrations: [FIRST, second], commands: { ...COMMANDS, note } });

export type Bank = ReturnType<typeof bankWithNotes>;
export type BankNode = KontikiNode<Bank>;

export const balances = ({ db }: { db: Database }) =>
  Object.fromEntries(
    db
      .prepare<{ id: string; balance: number }>('SELECT id, balance FROM accounts ORDER BY id')
      .all()
      .map(({ id, balance }) => [id, balance]),
  );

const SETTINGS = { heartbeatMs: 50, electionMs: 500, requestTimeoutMs: 20_000 };

export class FileCluster {
  readonly root = temporaryDirectory();
  readonly nodes = new Map<number, BankNode>();
  readonly log: string[] = [];
  readonly network = new MemoryNetwork({ schedule: setImmediate, encode: true });
  readonly #options: Partial<NodeOptions<Bank>>;
  readonly #peers: Record<number, string>;
  machine: () => object = bank;

  constructor(options: Partial<NodeOptions<Bank>> = {}, ids = [1, 2, 3]) {
    this.#options = options;
    this.#peers = Object.fromEntries(ids.map(id => [id, memoryAddress(id)]));
    onTestFinished(async () => {
      await this.stop();
      removeDirectory(this.root);
    });
  }

  options(id: number, more: Partial<NodeOptions<Bank>> = {}) {
    const write = (text: string) => void this.log.push(`${id} ${text}`);
    return {
      id,
      peers: { ...this.#peers, [id]: memoryAddress(id) },
      machine: this.machine() as Bank,
      storage: fileStorage(this.directory(id)),
      transport: memoryTransport(this.network),
      logger: { info: write, warn: write, error: write },
      ...more,
    };
  }

  directory(id: number): string {
    return join(this.root, String(id));
  }

  file(id: number): string {
    return join(this.directory(id), 'db/state.sqlite');
  }

  async start(id: number, more: Partial<NodeOptions<Bank>> = {}): Promise<BankNode> {
    const options = { ...SETTINGS, ...this.#options, ...this.options(id, more) };
    if (testMode.usesThread) checkOpenOptions(options);
    const node = await (testMode.usesThread
      ? openInVirtualThread(options, nodeSurroundings())
      : createNode(options));
    this.nodes.set(id, node);
    return node;
  }

  async startAll(): Promise<BankNode[]> {
    const nodes = await Promise.all(Object.keys(this.#peers).map(id => this.start(Number(id))));
    await Promise.all(nodes.map(({ ready }) => ready));
    return nodes;
  }

  node(id: number): BankNode {
    return this.nodes.get(id)!;
  }

  leader(): Promise<BankNode> {
    return until('a node leads', () => [...this.nodes.values()].find(({ isLeader }) => isLeader));
  }

  async stop(...ids: number[]): Promise<void> {
    for (const id of ids.length > 0 ? ids : [...this.nodes.keys()]) {
      await this.node(id).close();
      this.nodes.delete(id);
    }
  }

  async restart(id: number): Promise<BankNode> {
    await this.stop(id);
    const node = await this.start(id);
    await node.read(() => {});
    return node;
  }

  /** Opens the accounts a and b with 100 each, and moves 1 from a to b this often. */
  async fill(transfers: number): Promise<void> {
    const node = await this.leader();
    await using session = node.session();
    for (const id of ['a', 'b']) await session.propose({ type: 'open', id, balance: 100 });
    for (let i = 0; i < transfers; i++) await session.propose(TRANSFER);
  }
}

export const TRANSFER = { type: 'transfer', from: 'a', to: 'b', amount: 1 } as const;
