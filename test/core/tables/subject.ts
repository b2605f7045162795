// A state machine with the driver's own tables, as the property of snapshots sees it.

import { ApplyBatch } from '../../../src/core/engine/driver/apply/apply-batch.ts';
import { SESSION_PREFIX, SessionTable } from '../../../src/core/engine/driver/apply/sessions.ts';
import type { ReplyCodec } from '../../../src/core/engine/driver/driver-types.ts';
import type { Machine } from '../../../src/core/engine/driver/machine.ts';
import type { Entry, LogId } from '../../../src/core/engine/raft/types.ts';
import { NO_DATA } from '../../../src/core/engine/raft/types.ts';
import { FORMATS_MIN } from '../../../src/core/engine/wire/message.ts';
import {
  AddressBook,
  EMPTY_CONFIG,
  encodeAddressBook,
} from '../../../src/core/members/address-book.ts';
import { storedBook } from '../../../src/core/replica/members/stored-configs.ts';
import type { Dice } from '../../support/dice.ts';

export interface Subject<M extends Machine = Machine> {
  readonly name: string;
  readonly replies: ReplyCodec;
  create(): Promise<M>;
  /** For a durable machine: a new one on a copy of this one's disk. */
  reopen?(machine: M): Promise<M>;
  /** A random command. It may look at the state, so that it is seldom refused. */
  command(dice: Dice, machine: M, at: LogId): Uint8Array;
  /** The answers to the queries of each table, by the name of its type. They include what a table derives from its image. */
  readonly tables: Readonly<Record<string, (machine: M) => unknown>>;
}

export const NODES = [1, 2, 3];
export const DRIVER_TABLES = ['SessionTable', 'AddressBook'];
/** Few, so that sessions are evicted all the time. */
const SESSIONS_MAX = 3;

export class Copy {
  readonly machine: Machine;
  readonly #subject: Subject;
  readonly #sessions = new SessionTable(SESSIONS_MAX);
  readonly #book = new AddressBook();

  constructor(subject: Subject, machine: Machine) {
    this.#subject = subject;
    this.machine = machine;
  }

  /** Returns the answer. */
  apply(entry: Entry): unknown {
    const { machine } = this;
    const batch = new ApplyBatch(this.#sessions, this.#subject.replies);
    batch.admit([entry]);
    let results = machine.apply(batch.commands, { has: () => true });
    while (results === null) results = machine.resume!();
    machine.commit({ term: entry.term, index: entry.index }, batch.settle(results, machine));
    this.#book.append(entry);
    this.#book.commitTo(entry.index);
    return [results, entry.kind === 'command' && entry.session !== 0 && batch.verdictOn(entry)];
  }

  queries(): Record<string, unknown> {
    const own = Object.entries(this.#subject.tables).map(([name, of]) => [name, of(this.machine)]);
    const driver = { SessionTable: this.#sessions.size, AddressBook: this.#book.committed };
    return { ...driver, ...Object.fromEntries(own) };
  }

  async bytes(): Promise<Buffer> {
    const pieces: Uint8Array[] = [];
    for await (const piece of this.machine.snapshot().content()) pieces.push(piece.slice());
    return Buffer.concat(pieces);
  }

  async install(from: Copy): Promise<void> {
    const image = from.machine.snapshot();
    await this.machine.restore(image.last, image.content());
    this.loadDriverTables(from);
  }

  /** The configuration is part of a snapshot's metadata, and so comes from its source. */
  loadDriverTables(from: Copy): void {
    const { index, config } = from.#book.committed;
    this.#sessions.load(this.machine.bookkeeping(SESSION_PREFIX));
    this.#book.restore({ index, config, data: storedBook(this.machine) });
  }

  /** A random entry to follow this state. */
  nextEntry(dice: Dice): Entry {
    const index = this.machine.applied.index + 1;
    const at = { index, term: 1 + Math.floor(index / 50) };
    const plain = { ...at, data: NO_DATA, session: 0, sequence: 0, config: null };
    if (index === 1 || dice.chance(0.03))
      return { ...plain, kind: 'config', ...this.#config(dice) };
    if (dice.chance(0.05)) return { ...plain, kind: 'openSession' };
    const open = [...this.machine.bookkeeping(SESSION_PREFIX)];
    const ids = open.map(([name]) => Number(name.slice(SESSION_PREFIX.length)));
    const session = dice.pick([...ids, ...ids, index]);
    if (dice.chance(0.01)) return { ...plain, kind: 'closeSession', session };
    const data = this.#subject.command(dice, this.machine, at);
    const sequence = Math.floor(index / 10) + dice.between(1, 12);
    return { ...plain, kind: 'command', data, ...(dice.chance(0.2) && { session, sequence }) };
  }

  #config(dice: Dice): Pick<Entry, 'config' | 'data'> {
    const before = this.#book.committed.config;
    // The end of a joint configuration has no data, and inherits the book.
    if (before.outgoing.length > 0) return { config: { ...before, outgoing: [] }, data: NO_DATA };
    const record = () => ({ address: `host-${dice.between(1, 9)}:1`, birth: dice.between(1, 9) });
    const data = encodeAddressBook({
      cluster: 7,
      formats: FORMATS_MIN + 1,
      members: new Map(NODES.map(id => [id, record()])),
      wishes: new Map(dice.some([4, 5]).map(id => [id, { ...record(), votes: dice.chance(0.5) }])),
      guests: new Map(dice.some([6, 7]).map(id => [id, record()])),
    });
    const outgoing = dice.chance(0.5) ? before.voters : [];
    return { config: { ...EMPTY_CONFIG, voters: [1, ...dice.some([2, 3])], outgoing }, data };
  }
}
