// Fast and slow consumers of a node's changes(). Each command must be delivered once, in order and with its result, or
// a gap must be reported.

import { KontikiError } from '../../base/errors.ts';
import type { NodeId } from '../../raft/types.ts';
import type { Incarnation } from '../cluster/member.ts';
import type { Judge } from '../oracles/judge.ts';
import type { Prng } from '../time/prng.ts';
import type { Position } from './journal.ts';
import type { JournalModel } from './journal-model.ts';
import type { JournalNode } from './node-workload.ts';

const READERS = 0.3;
const BUFFERS = [2, 16, 1024] as const;
const PAUSES_MS = [0, 0, 20, 500] as const;

export class NodeReaders {
  readonly #judge: Judge;
  readonly #model: JournalModel;

  constructor(judge: Judge, model: JournalModel) {
    this.#judge = judge;
    this.#model = model;
  }

  /** Attaches a consumer to some nodes, for as long as they run. */
  attach(node: JournalNode, incarnation: Incarnation, chance: Prng): void {
    if (!chance.chance(READERS)) return;
    const { process } = incarnation;
    const bufferMax = chance.pick(BUFFERS);
    const pauseMs = chance.pick(PAUSES_MS);
    const pause = () => new Promise<void>(next => incarnation.clock.after(pauseMs, next));
    process.requests += 1;
    void this.#follow(node, bufferMax, pauseMs === 0 ? async () => {} : pause).then(() => {
      process.requests -= 1;
    });
  }

  async #follow(node: JournalNode, bufferMax: number, pause: () => Promise<void>): Promise<void> {
    for (;;) {
      try {
        return await this.#read(node, bufferMax, pause);
      } catch (error) {
        if (!(error instanceof KontikiError)) throw error;
        if (error.code !== 'READER_TOO_SLOW') return;
        this.#judge.mark('readerFellBehind');
      }
    }
  }

  async #read(node: JournalNode, bufferMax: number, pause: () => Promise<void>): Promise<void> {
    const changes = node.changes({ bufferMax });
    let last = node.localRead(({ place }) => place.count);
    for await (const { command, result } of changes) {
      // A result that the codec cannot encode is omitted.
      const count = (result as Position | undefined)?.count ?? last + 1;
      this.#checkChange(node.id, command.operation, count, last);
      last = count;
      await pause();
    }
  }

  #checkChange(node: NodeId, operation: number, count: number, last: number): void {
    this.#judge.check('changes', node, count === last + 1, () => {
      return `node ${node} delivers command ${count} after command ${last}`;
    });
    this.#judge.check('changes', node, this.#model.countOf(operation) === count, () => {
      return `node ${node} wrongly delivers operation ${operation} as command ${count}`;
    });
  }
}
