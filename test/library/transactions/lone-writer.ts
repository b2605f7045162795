// The writer of node 1 in virtual time, without SQLite or Raft. Its database is a list, its log applies each command after
// a millisecond, and the test plays the other nodes.

import { pause } from '../../../src/core/base/clock.ts';
import { KontikiError } from '../../../src/core/base/errors.ts';
import { jsonCodec } from '../../../src/core/base/json-codec.ts';
import { contentOf, type UserCommand } from '../../../src/library/node/formats/envelope.ts';
import { coordinationReply } from '../../../src/library/node/formats/reply.ts';
import type {
  Draft,
  TransactionEngine,
  Writes,
} from '../../../src/library/node/interfaces/transaction-engine.ts';
import { KeyTable } from '../../../src/library/node/tables/key-table.ts';
import {
  type TransactionCommand,
  TransactionTable,
} from '../../../src/library/node/tables/transaction-table.ts';
import type { TransactionScope } from '../../../src/library/node/transactions/open-transaction.ts';
import type { TransactionOptions } from '../../../src/library/node/transactions/request.ts';
import { Writer } from '../../../src/library/node/transactions/writer.ts';
import { LockTable } from '../../../src/shared/coordination/locks/lock-table.ts';
import { VirtualClock } from '../../../src/verify/testing/virtual-clock.ts';

export interface ListDraft extends Draft {
  readonly added: string[];
  readonly seen: string[];
  readonly isLong: boolean;
}
export type Scope = TransactionScope<ListDraft>;
type Sink = { applied(result: unknown): void; failed(error: unknown): void };

const rowsOf = (writes: readonly Writes[]) =>
  writes.flatMap(one => (one as Writes & { added: string[] }).added);
export const failure = (code: string, outcome = 'not-applied') =>
  new KontikiError(code as never, outcome as never, 'the log says no.');

/** Resolves to the result, or to the error's code and outcome. */
export const outcomeOf = (call: Promise<unknown>) =>
  call.catch(error => (error.code ? `${error.code} ${error.outcome}` : error.message));

export class LoneWriter {
  readonly clock = new (class extends VirtualClock {
    override readonly quietTurns = 1;
    firedTimers = 0;

    override after(delayMs: number, fire: () => void) {
      return super.after(delayMs, () => [this.firedTimers++, fire()]);
    }
  })(100_000);
  readonly rows: string[] = [];
  /** The commands of this node, such as `acquire` or `pass a b`. */
  readonly sent: string[] = [];
  readonly commands: TransactionCommand[] = [];
  readonly warnings: string[] = [];
  readonly heldMs: number[] = [];
  /** For each time that the engine has discarded its drafts, the number of commands before. */
  readonly discardedAfter: number[] = [];
  readonly cluster = {
    hasLeader: true,
    lockRequests: 0,
    /** A node that is no longer a member. */
    removed: 0,
    delayMs: 1,
    /** The time between the application of a command and its answer. */
    answerMs: 0,
    /** The node refuses calls with this error. */
    outage: null as KontikiError | null,
    /** Its linearizable reads fail with this one. */
    readError: null as KontikiError | null,
  };
  readonly open = { drafts: 0, sessions: 0 };
  /** The log answers each command with this. */
  error: KontikiError | null = null;
  readonly names = new Map<string, Uint8Array>();
  readonly engine = {
    paused: null as Promise<void> | null,
    begin: (_, earlier, isLong) => {
      const added: string[] = [];
      this.open.drafts += 1;
      const finish = () => {
        this.open.drafts -= 1;
        return added.length === 0
          ? null
          : { added, bytes: added.join('').length, runsAlone: false };
      };
      return {
        added,
        isLong,
        seen: [...this.rows, ...rowsOf(earlier())],
        finish,
        rollBack: finish,
        describe: () => `adds ${added}`,
      };
    },
    held: (_, ms) => void this.heldMs.push(ms),
    discard: () => void this.discardedAfter.push(this.sent.length),
    pack: rowsOf,
    repeat: rows => void this.rows.push(...(rows as string[])),
  } satisfies TransactionEngine<ListDraft>;
  readonly keys = new KeyTable();
  readonly table = new TransactionTable(
    this.engine,
    this.names as never,
    { keys: this.keys, format: 0 } as never,
    {} as never,
  );
  readonly writer: Writer<ListDraft>;

  constructor(electionMs = 1000) {
    const { clock, cluster, open } = this;
    const commands = {
      propose: (data: Uint8Array, sink: Sink) => this.#propose(data, sink),
      proposeInSession: (_: number, __: number, data: Uint8Array, sink: Sink) =>
        this.#propose(data, sink),
      openSession: (sink: Sink) => sink.applied(++open.sessions),
      closeSession: (_: number, sink: Sink) => sink.applied(--open.sessions),
    };
    this.writer = new Writer(this.table, {
      id: 1,
      clock,
      electionMs,
      requestTimeoutMs: 1000,
      random: () => 0,
      commands: commands as never,
      keys: () => this.keys,
      stamp: () => ({ time: clock.now() }) as never,
      warn: text => void this.warnings.push(text),
      machine: () => this.rows,
      nameOf: node => `app-${node}`,
      catchUp: async () => cluster.readError && Promise.reject(cluster.readError),
      checkServes() {
        if (cluster.outage) throw cluster.outage;
      },
      hasLeader: () => cluster.hasLeader,
      isMember: node => node !== cluster.removed,
      hasThread: false,
      hasWork: () => false,
      logWritten: () => null,
      lockTable: () => new LockTable(),
      proposeLock: async () => {},
      hasRemoved: () => false,
      lockRequests: () => cluster.lockRequests,
    });
    this.writer.begin();
  }

  /** Applies a command of another node, on the present version. Returns whether it was accepted. */
  other(verb: string, fields = {}, node = 2): boolean {
    return this.#apply({
      do: verb,
      writer: [node, 7],
      base: this.table.lock.version,
      ...fields,
    } as TransactionCommand);
  }

  takeOver(): void {
    this.other('acquire', { expired: this.table.lock.version });
  }

  /** Node 2 takes the lock, and announces this hold. */
  heldElsewhere(holdMs = 60_000): void {
    this.takeOver();
    this.other('commit', { next: 'keep', holdMs });
  }

  /** A transaction that adds the row, then waits, and resolves to the rows that it has seen. */
  add(row: string, ms = 0, options?: TransactionOptions): Promise<unknown> {
    const callback = async (scope: Scope) => {
      const { seen, added } = await scope.use(draft => draft);
      added.push(row);
      if (ms > 0) await pause(this.clock, ms);
      return seen.join('');
    };
    return outcomeOf(this.writer.run(callback, options, () => 'called here'));
  }

  async done<T>(call: Promise<T>): Promise<T> {
    await this.msOf(call);
    return call;
  }

  async msOf(call: Promise<unknown>): Promise<number> {
    const from = this.clock.now();
    let ms: number | undefined;
    void Promise.allSettled([call]).then(() => (ms = this.clock.now() - from));
    for (let i = 0; ms === undefined && i < 400; i++) await this.clock.advance(i < 10 ? 1 : 50);
    if (ms === undefined) throw new Error('the call has not ended');
    return ms;
  }

  #propose(data: Uint8Array, sink: Sink): void {
    const command = jsonCodec.decode(
      (contentOf(data) as UserCommand).command,
    ) as TransactionCommand;
    this.commands.push(command);
    const { next, takes, holdMs, expired, writes = [] } = Object(command);
    const verb = expired === undefined ? (next ?? command.do) : 'takeOver';
    this.sent.push(
      [takes && 'takes', verb, holdMs, ...writes.map((row: string) => row[0])]
        .filter(word => word !== undefined)
        .join(' '),
    );
    this.clock.after(this.cluster.delayMs, () => {
      if (this.error) return sink.failed(this.error);
      const isAccepted = this.#apply(command);
      if (this.cluster.answerMs === 0) sink.applied(isAccepted);
      else this.clock.after(this.cluster.answerMs, () => sink.applied(isAccepted));
    });
  }

  #apply(command: TransactionCommand): boolean {
    const reply = this.table.apply(
      { command: jsonCodec.encode(command), isTransaction: true } as never,
      9,
    );
    return `${reply}` === `${coordinationReply(true)}`;
  }
}
