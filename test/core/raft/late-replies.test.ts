// Node 3 is removed, emptied and added again within one term, while the network delivers its old replies at any time
// (tikv/raft-rs#571). The leader must credit it only with what it has now.

import { expect, test } from 'vitest';
import type { Message } from '../../../src/core/engine/raft/messages.ts';
import { INSTALLED } from '../../../src/core/engine/raft/snapshot.ts';
import type { SnapshotMeta } from '../../../src/core/engine/raft/types.ts';
import { bytes, CoreCluster, voters } from '../../support/core-cluster.ts';
import { Dice } from '../../support/dice.ts';
import { seedRange } from '../../support/proof.ts';
import { seedsIn } from '../../support/storm-seeds.ts';

const CHUNKS = 3;

class Run {
  /** The kinds of reply that arrived after their sender was replaced. */
  readonly seen = new Set<string>();
  readonly #cluster = new CoreCluster([1, 2, 3], { trailingEntries: 0, heldEntriesMax: 0 });
  readonly #dice: Dice;
  readonly #late: Message[] = [];
  #replies: Message[] = [];
  #snapshot: SnapshotMeta | null = null;

  constructor(seed: number) {
    this.#dice = new Dice(seed);
  }

  play(): this {
    const c = this.#cluster;
    const dice = this.#dice;
    c.elect(1);
    for (let life = 0; life < 4; life++) {
      if (dice.chance(0.4)) this.#compact();
      this.#replace();
      for (let step = dice.between(5, 40); step > 0; step--) {
        if (dice.chance(0.1)) c.propose(1, 'x');
        if (dice.chance(0.2)) c.tick(1);
        if (dice.chance(0.5) && this.#late.length > 0) this.#deliverLate(dice.pick(this.#late));
        this.#step();
      }
    }
    for (let step = 0; step < 60; step++) {
      c.tick(1);
      this.#step();
    }
    expect(c.report(1)).toMatchObject({ role: 'leader', currentTerm: 1 });
    expect(c.report(3).commitIndex).toBe(c.report(1).commitIndex);
    return this;
  }

  #replace(): void {
    const c = this.#cluster;
    c.change(1, [{ kind: 'remove', node: 3 }]);
    this.#step();
    // Requests to the old process end with it. A late one would be true evidence that this id has lost data.
    this.#replies.push(...c.take().filter(({ from }) => from === 3));
    this.#late.push(...this.#replies.splice(0));
    c.add(3, voters());
    expect(c.receipt(1, c.change(1, [{ kind: 'addLearner', node: 3 }]))).toMatchObject({
      refusal: null,
    });
  }

  #compact(): void {
    const { commitIndex: index, config, configIndex } = this.#cluster.report(1);
    if (configIndex > index || index === this.#snapshot?.last.index) return;
    this.#snapshot = { last: { term: 1, index }, config, configIndex };
    this.#cluster.step(1, { kind: 'snapshotTaken', meta: this.#snapshot });
  }

  #deliverLate(reply: Message): void {
    this.seen.add(
      reply.kind === 'snapshotReply' && reply.next === INSTALLED ? 'installed' : reply.kind,
    );
    this.#cluster.deliver(reply);
  }

  /** Node 2 answers at once. Messages to and from node 3 make one hop. */
  #step(): void {
    const c = this.#cluster;
    const meta = this.#snapshot!;
    for (const { to, offset } of c.node(1).snapshotReads.splice(0)) {
      const done = offset === CHUNKS - 1;
      c.step(1, { kind: 'snapshotChunk', to, meta, offset, data: bytes('x'), done });
    }
    for (const message of c.take(({ from, to }) => from === 3 || to === 3)) {
      if (message.from === 3) this.#replies.push(message);
      c.deliver(message);
    }
    for (const { from, meta, offset, done } of c.node(3).snapshotWrites.splice(0))
      c.step(3, { kind: 'snapshotWritten', from, meta, next: offset + 1, done, ok: true });
    c.deliverAll(({ from, to }) => from !== 3 && to !== 3);
    const credited = c.report(1).progress?.find(({ id }) => id === 3)?.matchIndex ?? 0;
    expect(credited).toBeLessThanOrEqual(c.report(3).last.index);
    expect(c.node(3).halt).toBeNull();
  }
}

test.each(seedsIn(seedRange({ ci: '1-20', proof: '1-1000' })))(
  'a node that is added again catches up despite its late replies, seed %i',
  seed => void new Run(seed).play(),
);

test('the runs deliver each kind of reply late', () => {
  const seen = seedsIn('1-5').flatMap(seed => [...new Run(seed).play().seen]);
  expect(new Set(seen)).toEqual(
    new Set(['appendAccepted', 'appendRejected', 'snapshotReply', 'installed']),
  );
});
