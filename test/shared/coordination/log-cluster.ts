// The locks and schedules of several nodes on one log, without Raft, in virtual time. A test sets the delays of each
// node's requests and answers, and a proposal takes no other time.

import { KontikiError } from '../../../src/core/base/errors.ts';
import type { CoordinationCommand, Propose } from '../../../src/shared/coordination/host.ts';
import { LOCKS, LockTable } from '../../../src/shared/coordination/locks/lock-table.ts';
import { Locks } from '../../../src/shared/coordination/locks/log-locks.ts';
import { applyScheduleCommand } from '../../../src/shared/coordination/schedules/combined-commands.ts';
import { Schedules } from '../../../src/shared/coordination/schedules/log-schedules.ts';
import { ScheduleTable } from '../../../src/shared/coordination/schedules/schedule-table.ts';
import { STORED_SCHEDULES } from '../../../src/shared/coordination/schedules/stored/image.ts';
import { systemCalendar } from '../../../src/shared/coordination/system-calendar.ts';
import { stormClock } from '../../support/storm-seeds.ts';
import { seededRandom } from '../../support/virtual-clock.ts';

type NodeOptions = Partial<
  ConstructorParameters<typeof Schedules>[0] & ConstructorParameters<typeof Locks>[0]
>;
type Command = Exclude<CoordinationCommand, { kind: 'map' }>;

export interface Entry {
  readonly index: number;
  readonly term: number;
  readonly at: number;
  readonly from: LogNode;
  readonly command: Command;
  readonly answer: (result: unknown) => void;
}

export class Tables {
  readonly locks = new LockTable();
  readonly schedules = new ScheduleTable();

  apply({ command, ...entry }: Pick<Entry, 'index' | 'term' | 'command'>): unknown {
    const copy: Command = JSON.parse(JSON.stringify(command));
    return copy.kind === 'lock'
      ? this.locks.apply(entry, copy.order)
      : applyScheduleCommand(this, entry, copy.order);
  }
}

export class LogCluster {
  readonly clock = stormClock();
  readonly entries: Entry[] = [];
  /** The tables after the last entry, which no node may know yet. */
  readonly tables = new Tables();
  readonly nodes: LogNode[] = [];
  /** The nodes take no lock for free, so a run takes each step in an entry of its own, as when it has to wait. */
  isStepwise = false;
  /** Each line of each node's log. */
  readonly lines: string[] = [];
  term = 1;
  appended: (entry: Entry) => void = () => {};

  /** The first node leads. */
  add(options: NodeOptions = {}): LogNode {
    const node = new LogNode(this, options.id ?? this.nodes.length + 1, options);
    this.nodes.push(node);
    if (this.nodes.length === 1) node.leadsTerm = this.term;
    node.applyUpTo(this.entries.length);
    return node;
  }

  /** The earlier leader does not learn of it, and its proposals are forwarded. */
  elect(node: LogNode): void {
    node.leadsTerm = ++this.term;
    node.schedules.leaderChanged(false);
  }

  append(from: LogNode, command: Command, answer: Entry['answer']): void {
    const { clock, term, entries } = this;
    const entry = { index: entries.length + 1, term, at: clock.now(), from, command, answer };
    entries.push(entry);
    this.tables.apply(entry);
    for (const node of this.nodes)
      if (node.hears) clock.after(node.answerMs, () => node.applyUpTo(entry.index));
    this.appended(entry);
  }

  /** The entries as `time node verb`, without the steps of the lock clock. With verbs, only those. */
  history(...verbs: string[]): string[] {
    return this.entries
      .filter(({ command: { order } }) =>
        verbs.length === 0 ? order.do !== 'pass' : verbs.includes(order.do),
      )
      .map(({ at, from, command }) => `${at} ${from.id} ${command.order.do}`);
  }

  advanceTo(time: number): Promise<void> {
    return this.clock.advance(time - this.clock.now());
  }

  /** The result of a call that takes no virtual time. */
  async now<T>(call: Promise<T>): Promise<T> {
    call.catch(() => {});
    await this.clock.advance(0);
    return call;
  }
}

export class LogNode {
  readonly id: number;
  readonly tables = new Tables();
  readonly locks: Locks;
  readonly schedules: Schedules;
  /** The term that this node believes it leads; 0 if none. */
  leadsTerm = 0;
  requestMs = 0;
  answerMs = 0;
  sends = true;
  /** A node that hears again catches up with the next entry. */
  hears = true;
  /** If set, proposals fail at once with this code. */
  refusal: KontikiError['code'] | null = null;
  /** Each proposal as `time verb`, whether or not it has reached the log. */
  readonly proposed: string[] = [];
  /** Each combination of `verb timeoutMs` that the node has proposed. */
  readonly timeouts = new Set<string>();
  readonly #cluster: LogCluster;
  #applied = 0;

  constructor(cluster: LogCluster, id: number, options: NodeOptions) {
    this.#cluster = cluster;
    this.id = id;
    const { clock, lines } = cluster;
    const log = (_: string, text: string) => void lines.push(`${clock.now()} ${id} ${text}`);
    const parts = {
      id,
      name: `pod-${id}`,
      clock,
      random: seededRandom(cluster.nodes.length + 1),
      propose: this.#propose,
      log,
      warn: (text: string) => log('warn', text),
      failed: (text: string) => log('error', text),
      ...options,
    };
    const host = () => parts.name;
    this.locks = new Locks({ host, ...parts, table: this.tables.locks });
    const isFree = this.locks.isFree.bind(this.locks);
    this.locks.isFree = (...given) => !cluster.isStepwise && isFree(...given);
    this.schedules = new Schedules({
      scheduledRunsMax: null,
      createCalendar: systemCalendar,
      isLeader: () => this.leadsTerm > 0,
      read: async query => query(),
      ...parts,
      locks: this.locks,
      table: this.tables.schedules,
      lockTable: this.tables.locks,
    });
    const node = this;
    const leader = {
      get isLeader() {
        return node.leadsTerm > 0;
      },
      get term() {
        return node.leadsTerm;
      },
      propose: (command: CoordinationCommand) => this.#send(command as Command, () => {}),
    };
    this.locks.begin(leader);
    this.schedules.begin(leader);
  }

  get control(): Schedules['control'] {
    return this.schedules.control;
  }

  setConnected(isConnected: boolean): void {
    this.sends = this.hears = isConnected;
    if (isConnected) this.applyUpTo(this.#cluster.entries.length);
  }

  /** Reconnects, and catches up without applying the entries in between. */
  installSnapshot(): void {
    const { locks, schedules } = this.#cluster.tables;
    const bytesOf = (lines: Iterable<string>) => new TextEncoder().encode([...lines].join('\n'));
    const names = new Map<string, Uint8Array>([
      [STORED_SCHEDULES, bytesOf(schedules.stored.lines() ?? [])],
    ]);
    if (locks.image() !== null) names.set(LOCKS, bytesOf(locks.image()!));
    schedules.save(names);
    this.#applied = this.#cluster.entries.length;
    this.setConnected(true);
    this.tables.locks.load(names);
    this.tables.schedules.load(names);
  }

  async close(): Promise<void> {
    await this.schedules.close(() => this.locks.close());
    this.kill();
  }

  kill(): void {
    this.setConnected(false);
    this.refusal = 'STOPPED';
    this.leadsTerm = 0;
    this.schedules.stop();
    this.locks.stop(null);
  }

  applyUpTo(index: number): void {
    while (this.#applied < index) {
      const entry = this.#cluster.entries[this.#applied++]!;
      const result = this.tables.apply(entry);
      if (entry.from === this) entry.answer(result);
    }
  }

  #send(command: Command, answer: Entry['answer']): void {
    const cluster = this.#cluster;
    this.proposed.push(`${cluster.clock.now()} ${command.order.do}`);
    if (this.sends && this.refusal === null)
      cluster.clock.after(this.requestMs, () => cluster.append(this, command, answer));
  }

  readonly #propose: Propose = (command, { timeoutMs }) =>
    new Promise((resolve, reject) => {
      this.timeouts.add(`${(command as Command).order.do} ${timeoutMs}`);
      const fail = () =>
        reject(new KontikiError(this.refusal ?? 'TIMEOUT', 'unknown', 'no answer.'));
      const timer = this.#cluster.clock.after(timeoutMs!, fail);
      this.#send(command as Command, result => {
        timer.cancel();
        resolve(result as never);
      });
      if (this.refusal === null) return;
      timer.cancel();
      fail();
    });
}
