// Compares the members' store hashes and decides which members get a CORRUPT alarm. See store-check.ts.

import { type Explanation, explain } from '../../base/advice/advice.ts';
import type { Outvoted } from './outvoted-file.ts';

export interface StoreHash {
  readonly member: number;
  readonly revision: number;
  /** The compaction revision. Compaction changes the hash, so only hashes with the same value are compared. */
  readonly compacted: number;
  readonly hash: number;
}

export interface VerdictParts {
  voters(): readonly number[];
  /** This member and the current revision of its store. */
  own(): Pick<StoreHash, 'member' | 'revision'>;
  nameOf(member: number): string;
  raised(text: string): void;
}

interface Alarm extends Explanation {
  readonly revision: number;
  readonly isOutvoted: boolean;
}

export class StoreVerdicts {
  readonly #parts: VerdictParts;
  readonly #alarms = new Map<number, Alarm>();
  readonly #majorities = new Map<number, readonly number[]>();
  #hashes = new Map<number, StoreHash>();

  constructor(parts: VerdictParts) {
    this.#parts = parts;
  }

  /** The alarms by member id. An alarm lasts until the member agrees with a majority, or is removed. */
  get alarms(): ReadonlyMap<number, Alarm> {
    return this.#alarms;
  }

  get outvoted(): Outvoted {
    const alarms = [...this.#alarms].filter(([, { isOutvoted }]) => isOutvoted);
    return new Map(alarms.map(([member, { revision }]) => [member, revision]));
  }

  /** Raises the alarms from before a restart again. */
  restore(outvoted: Outvoted): void {
    for (const [member, revision] of outvoted) this.#raise({ member, revision }, true);
  }

  /** The voters that last outvoted this member. Empty for an alarm that no round has confirmed since the start. */
  majorityAgainst(member: number): readonly number[] {
    return this.#majorities.get(member) ?? [];
  }

  beginRound(): void {
    this.#hashes = new Map();
  }

  addHash(reported: StoreHash): void {
    this.#hashes.set(reported.member, reported);
    const all = this.#comparableWith(reported);
    const majority = this.#majorityOf(all);
    const [right] = majority;
    if (right === undefined) return;
    for (const one of all) {
      if (one.hash !== right.hash) this.#raise(one, true);
      else if (one.revision < this.#revisionToClear(one.member)) continue;
      else this.#alarms.delete(one.member);
      const against = majority.filter(({ hash }) => hash !== one.hash).map(({ member }) => member);
      this.#majorities.set(one.member, against);
    }
  }

  /** Ends the round. Without a majority, each member that differs from a trusted one gets the alarm. */
  conclude(): void {
    for (const one of this.#hashes.values()) {
      const all = this.#comparableWith(one);
      const differs = all.some(({ member, hash }) => hash !== one.hash && this.#isTrusted(member));
      if (differs && this.#majorityOf(all).length === 0) this.#raise(one, false);
    }
  }

  keepMembers(isMember: (member: number) => boolean): void {
    for (const known of [this.#alarms, this.#majorities, this.#hashes]) {
      for (const member of known.keys()) if (!isMember(member)) known.delete(member);
    }
  }

  /**
   * The lowest revision at which equal hashes end the member's alarm. A lagging member requests rounds at earlier revisions,
   * which may not include the difference.
   */
  #revisionToClear(member: number): number {
    const revision = this.#alarms.get(member)?.revision ?? 0;
    const own = this.#parts.own();
    const trustsOwn = this.#isTrusted(own.member) || this.#parts.voters().length === 1;
    // The wrong store may have been ahead, at a revision that the cluster never reaches.
    return trustsOwn ? Math.min(revision, own.revision) : revision;
  }

  #isTrusted(member: number): boolean {
    return !this.#alarms.get(member)?.isOutvoted;
  }

  #comparableWith({ compacted }: StoreHash): StoreHash[] {
    return [...this.#hashes.values()].filter(other => other.compacted === compacted);
  }

  /**
   * Returns the votes of the majority, or none. An outvoted member counts only if all voters agree. Otherwise that member
   * and a copy of its store could outvote the last intact member.
   */
  #majorityOf(all: readonly StoreHash[]): StoreHash[] {
    const voters = this.#parts.voters();
    const votes = all.filter(({ member }) => voters.includes(member));
    for (const { hash } of votes) {
      const equal = votes.filter(vote => vote.hash === hash);
      const trusted = equal.filter(({ member }) => this.#isTrusted(member));
      if (equal.length === voters.length || 2 * trusted.length > voters.length) return equal;
    }
    return [];
  }

  #raise({ member, revision }: Pick<StoreHash, 'member' | 'revision'>, isOutvoted: boolean): void {
    const known = this.#alarms.get(member);
    if (known !== undefined && (known.isOutvoted || !isOutvoted)) return;
    const what = `alarm CORRUPT: the store of ${this.#parts.nameOf(member)} differs at revision ${revision}`;
    const { text, advice } = isOutvoted
      ? explain(`${what} from that of most members. It avoids leadership and sends no snapshots`, [
          { action: 'startOtherMembers' },
          { action: 'moveOutvotedData' },
          { when: 'othersLackQuorum', action: 'recoverFromOther' },
        ])
      : explain(`${what} from another member's, and no majority agrees on either`, [
          { action: 'compareKeys' },
        ]);
    this.#alarms.set(member, { text, advice, revision, isOutvoted });
    this.#parts.raised(text);
  }
}
