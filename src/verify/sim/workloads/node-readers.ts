// Fast and slow consumers of a node's changes(). Each command must be delivered once, in order and with its result, or
// a gap must be reported. Half of them resume from the last change that any of them has handled, on any node.

import { KontikiError } from '../../../core/base/errors.ts';
import type { NodeId } from '../../../core/engine/raft/types.ts';
import type { Incarnation } from '../cluster/member.ts';
import type { Judge } from '../oracles/judge.ts';
import type { Prng } from '../time/prng.ts';
import type { Position } from './journal.ts';
import type { JournalModel } from './journal-model.ts';
import type { JournalNode } from './node-workload.ts';

const READERS = 0.3;
const BUFFERS = [2, 16, 1024] as const;
const PAUSES_MS = [0, 0, 20, 500] as const;

interface Reader {
  readonly bufferMax: number;
  readonly resumes: boolean;
}

export class NodeReaders {
  readonly #judge: Judge;
  readonly #model: JournalModel;
  #cursor = { index: 0, count: 0 };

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
    void this.#follow(
      node,
      { bufferMax, resumes: chance.chance(0.5) },
      pauseMs === 0 ? async () => {} : pause,
    ).then(() => {
      process.requests -= 1;
    });
  }

  async #follow(node: JournalNode, reader: Reader, pause: () => Promise<void>): Promise<void> {
    // The history may be gone, so every other attempt begins with the present.
    for (let { resumes } = reader; ; resumes = reader.resumes && !resumes) {
      try {
        return await this.#read(node, { ...reader, resumes }, pause);
      } catch (error) {
        if (!(error instanceof KontikiError)) throw error;
        if (error.code !== 'READER_TOO_SLOW') return;
        this.#judge.mark('readerFellBehind');
      }
    }
  }

  async #read(
    node: JournalNode,
    { bufferMax, resumes }: Reader,
    pause: () => Promise<void>,
  ): Promise<void> {
    const changes = node.changes({ bufferMax, after: resumes ? this.#cursor.index : undefined });
    let last = resumes ? this.#cursor.count : node.localRead(({ place }) => place.count);
    for await (const { index, command, result } of changes) {
      if (resumes) this.#judge.mark('changeAfterResume');
      // A result that the codec cannot encode is omitted.
      const count = (result as Position | undefined)?.count ?? last + 1;
      this.#checkChange(node.id, command.operation, count, last);
      last = count;
      this.#cursor = { index, count };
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
