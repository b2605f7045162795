// The durable journal as a database with transactions. A draft computes positions from its own node's state, so a transaction
// that commits on another state than it ran on gives its caller a wrong position.

import type { NodeId } from '../../../core/engine/raft/types.ts';
import {
  type Draft,
  TRANSACTION_ENGINE,
  type TransactionEngine,
  type Writes,
} from '../../../library/node/interfaces/transaction-engine.ts';
import { mix32 } from '../time/prng.ts';
import { DurableJournal, type JournalDisk } from './durable-journal.ts';
import type { JournalCommand, JournalObserver, Position } from './journal.ts';

interface JournalWrites extends Writes {
  readonly commands: readonly JournalCommand[];
}

export class JournalDraft implements Draft {
  readonly #before: () => Position;
  #commands: JournalCommand[] = [];

  constructor(before: () => Position) {
    this.#before = before;
  }

  get place(): Position {
    return after(this.#before(), this.#commands);
  }

  append(command: JournalCommand): void {
    this.#commands.push(command);
  }

  finish(): JournalWrites | null {
    const commands = this.#commands;
    const bytes = commands.reduce((sum, { text }) => sum + text.length, 0);
    return commands.length === 0 ? null : { commands, bytes, runsAlone: false };
  }

  rollBack(): void {
    this.#commands = [];
  }

  describe(): string {
    return '';
  }
}

export class TransactionalJournal extends DurableJournal {
  readonly [TRANSACTION_ENGINE]: TransactionEngine<JournalDraft>;

  constructor(node: NodeId, watch: JournalObserver, disk: JournalDisk) {
    super(node, watch, disk);
    const commandsOf = (all: readonly Writes[]) =>
      (all as readonly JournalWrites[]).flatMap(({ commands }) => commands);
    const paused = () => this.paused;
    this[TRANSACTION_ENGINE] = {
      get paused() {
        return paused();
      },
      begin: (_, earlier) => new JournalDraft(() => after(this.place, commandsOf(earlier()))),
      discard() {},
      pack: commandsOf,
      repeat: packed => {
        // An entry has several commands, so the oracles get each one's position as its index.
        for (const command of packed as JournalCommand[])
          this.apply(command, { index: this.place.count + 1, term: 0 });
      },
    };
  }
}

function after(place: Position, commands: readonly JournalCommand[]): Position {
  const hash = commands.reduce((sum, { operation }) => mix32(sum, operation), place.hash);
  return { count: place.count + commands.length, hash };
}
