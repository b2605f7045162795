// Compares the members' store hashes and decides which members get a CORRUPT alarm. See store-check.ts.

import { type Explanation, explain } from '../../../core/base/advice/advice.ts';
import type { Outvoted } from './outvoted-file.ts';

/** Reported instead of a hash if the store has not reached the revision that the request names. */
export const LACKS_REVISION = -1;

export interface StoreHash {
  readonly member: number;
  readonly revision: number;
  /** The compaction revision. Compaction changes the hash, so only hashes with the same value are compared. */
  readonly compacted: number;
  readonly hash: number;
}

export interface VerdictParts {
  voters(): readonly number[];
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
  #coversWholeStores = false;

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

  beginRound(coversWholeStores: boolean): void {
    this.#hashes = new Map();
    this.#coversWholeStores = coversWholeStores;
  }

  addHash(reported: StoreHash): void {
    this.#hashes.set(reported.member, reported);
    const majority = this.#majority();
    const [right] = majority;
    if (right === undefined) return;
    const against = majority.map(({ member }) => member);
    for (const one of this.#hashes.values()) {
      const { member } = one;
      if (differs(one, right)) {
        this.#raise({ member, revision: Math.max(one.revision, right.revision) }, true);
        this.#majorities.set(member, against);
      } else if (agrees(one, right) && this.#endsAlarm(one)) {
        this.#alarms.delete(member);
        this.#majorities.delete(member);
      }
    }
  }

  /** Ends the round. Without a majority, each member that differs from a trusted one gets the alarm. */
  conclude(): void {
    if (this.#majority().length > 0) return;
    const all = [...this.#hashes.values()];
    for (const one of all) {
      if (all.some(other => differs(one, other) && this.#isTrusted(other.member)))
        this.#raise(one, false);
    }
  }

  keepMembers(isMember: (member: number) => boolean): void {
    for (const known of [this.#alarms, this.#majorities, this.#hashes]) {
      for (const member of known.keys()) if (!isMember(member)) known.delete(member);
    }
  }

  /** Whether agreement with the majority ends an alarm. The hash of an outvoted member must include the difference. */
  #endsAlarm({ member, revision, hash }: StoreHash): boolean {
    if (this.#coversWholeStores || this.#isTrusted(member)) return true;
    return hash !== LACKS_REVISION && revision >= (this.#alarms.get(member)?.revision ?? 0);
  }

  #isTrusted(member: number): boolean {
    return !this.#alarms.get(member)?.isOutvoted;
  }

  /**
   * Returns the votes of the majority, or none. An outvoted member counts only if all voters agree. Otherwise that member
   * and a copy of its store could outvote the last intact member.
   */
  #majority(): StoreHash[] {
    const voters = this.#parts.voters();
    const votes = [...this.#hashes.values()].filter(({ member }) => voters.includes(member));
    for (const one of votes) {
      const equal = votes.filter(vote => agrees(vote, one));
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

function agrees(a: StoreHash, b: StoreHash): boolean {
  return a.revision === b.revision && a.compacted === b.compacted && a.hash === b.hash;
}

/** Hashes at one revision with different compaction revisions neither agree nor differ. */
function differs(a: StoreHash, b: StoreHash): boolean {
  return a.revision !== b.revision || (a.compacted === b.compacted && a.hash !== b.hash);
}
