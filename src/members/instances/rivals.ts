// Split-brain handling: when two clusters of one service meet, both raise an alarm, and the instances of the younger
// cluster move to the older one. Each cluster is called the other's rival.

import { type Card, pledgedBond } from './card.ts';
import type { Facts } from './io.ts';
import type { Self } from './self.ts';

type Aged = Pick<Card, 'founded' | 'pledge'>;

/** The oldest cluster first. */
export function byAge(a: Aged, b: Aged): number {
  return a.founded - b.founded || a.pledge - b.pledge;
}

export class Rivals {
  readonly #self: Self;
  readonly #told = new Set<number>();
  #outlived: number[] = [];

  constructor(self: Self) {
    this.#self = self;
  }

  get outlived(): readonly number[] {
    return this.#outlived;
  }

  /** The instances that have promised to take part in another cluster. */
  get cards(): Card[] {
    return this.#self.others.cards.filter(
      ({ pledge }) => pledge !== 0 && pledge !== this.#self.pledge,
    );
  }

  confirmed(rival: number): void {
    if (!this.#outlived.includes(rival)) this.#outlived = [...this.#outlived, rival];
  }

  /** Returns whether this instance has left its cluster. */
  tick({ founded, isLed }: Facts): boolean {
    const self = this.#self;
    const { cards } = this;
    this.#prove(new Set(isLed ? cards.map(({ pledge }) => pledge) : []));
    for (const rival of cards.filter(card => card.founded !== 0).sort(byAge)) {
      const isOlder = byAge(rival, { founded, pledge: self.pledge }) < 0;
      if (!this.#told.has(rival.pledge)) self.emit({ kind: 'alarm', rival, isOlder });
      this.#told.add(rival.pledge);
      if ((isOlder || self.isOutOfPatience) && this.#yieldTo(rival)) return true;
    }
    return false;
  }

  #prove(rivals: ReadonlySet<number>): void {
    this.#outlived = this.#outlived.filter(rival => rivals.has(rival));
    for (const rival of rivals) {
      if (!this.#outlived.includes(rival)) this.#self.emit({ kind: 'confirm', rival });
    }
  }

  /**
   * Moves to the other cluster once a majority has confirmed its leader: a process that was paused may report a leader
   * that is long gone.
   */
  #yieldTo(rival: Card): boolean {
    if (!rival.outlives.includes(this.#self.pledge)) return false;
    this.#self.restart('yielded');
    this.#self.pledgeTo(pledgedBond(rival)!);
    this.#outlived = [];
    return true;
  }
}
