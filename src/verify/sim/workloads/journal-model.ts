// The reference model of the journal. The first replica to reach a position defines it, and all other replicas and
// answers must agree. A write that starts after a client saw a position must get a later one, and a read at least that
// one. Since positions are totally ordered, that is linearizability.

import type { LogIndex, NodeId } from '../../../core/engine/raft/types.ts';
import type { ApplyContext } from '../../../library/node/interfaces/state-machine.ts';
import type { AppliedTable } from '../cluster/applied.ts';
import type { Judge } from '../oracles/judge.ts';
import type { JournalCommand, JournalObserver, Position } from './journal.ts';

interface Written {
  readonly index: LogIndex;
  readonly count: number;
}

export class JournalModel implements JournalObserver {
  /** The highest position that any client has seen. */
  seen = 0;
  readonly #judge: Judge;
  readonly #applied: AppliedTable;
  /** The hash of the state at each place. */
  readonly #hashes: (number | undefined)[] = [0];
  readonly #written = new Map<number, Written>();

  constructor(judge: Judge, applied: AppliedTable) {
    this.#judge = judge;
    this.#applied = applied;
  }

  applied(
    node: NodeId,
    { index }: ApplyContext,
    { operation }: JournalCommand,
    place: Position,
  ): void {
    this.#applied.state(node, index, place.hash);
    this.#applied.command(node, { session: 0, sequence: 0, index }, operation);
    this.restored(node, place);
    const known = this.#written.get(operation);
    this.#judge.check('once', node, known === undefined || known.index === index, () => {
      return `operation ${operation} is applied at entry ${known!.index} and again at ${index}`;
    });
    this.#written.set(operation, { index, count: place.count });
  }

  restored(node: NodeId, place: Position): void {
    this.#isPlace('A-13', node, place, 'its state');
  }

  /** An answer to a command. */
  wrote(node: NodeId, operation: number, place: Position, floor: number): void {
    const written = this.#written.get(operation);
    this.#judge.check('answer', node, written?.count === place.count, () => {
      const text = `node ${node} says that operation ${operation} has position ${place.count}`;
      return `${text}; it has ${written?.count ?? 'none'}`;
    });
    this.#isPlace('answer', node, place, `the answer to operation ${operation}`);
    this.#judge.check('A-24', node, place.count > floor, () => {
      const text = `operation ${operation} is written at position ${place.count}`;
      return `${text}, although position ${floor} was known before it began`;
    });
    this.seen = Math.max(this.seen, place.count);
  }

  /** The answer to a linearizable read. */
  read(node: NodeId, place: Position, floor: number): void {
    this.#isPlace('answer', node, place, 'a read');
    this.#judge.check('A-22', node, place.count >= floor, () => {
      const text = `a read on node ${node} sees position ${place.count}`;
      return `${text}, although position ${floor} was known before it began`;
    });
    this.seen = Math.max(this.seen, place.count);
  }

  /** Checks a local read, which may be stale but never wrong. */
  peeked(node: NodeId, place: Position): void {
    this.#isPlace('answer', node, place, 'a local read');
  }

  /** The position of an operation, if any replica has applied it. */
  countOf(operation: number): number | undefined {
    return this.#written.get(operation)?.count;
  }

  #isPlace(property: string, node: NodeId, { count, hash }: Position, what: string): void {
    const known = this.#hashes[count];
    if (known === undefined) this.#hashes[count] = hash;
    this.#judge.check(property, node, known === undefined || known === hash, () => {
      return `${what} on node ${node} is not what others hold after ${count} commands`;
    });
  }
}
