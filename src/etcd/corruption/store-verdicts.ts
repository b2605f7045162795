// Compares the members' store hashes and decides which members get a CORRUPT alarm. See store-check.ts.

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

interface Alarm {
  readonly text: string;
  readonly isOutvoted: boolean;
}

export class StoreVerdicts {
  readonly #parts: VerdictParts;
  readonly #alarms = new Map<number, Alarm>();
  #hashes = new Map<number, StoreHash>();

  constructor(parts: VerdictParts) {
    this.#parts = parts;
  }

  /** The alarms by member id. An alarm lasts until the member agrees with a majority, or is removed. */
  get alarms(): ReadonlyMap<number, Alarm> {
    return this.#alarms;
  }

  beginRound(): void {
    this.#hashes = new Map();
  }

  addHash(reported: StoreHash): void {
    this.#hashes.set(reported.member, reported);
    const all = this.#comparableWith(reported);
    const right = this.#majorityOf(all);
    if (right === undefined) return;
    for (const one of all) {
      if (one.hash === right.hash) this.#alarms.delete(one.member);
      else this.#raise(one, true);
    }
  }

  /** Ends the round. If hashes differ and no majority agrees, all the members involved get the alarm. */
  conclude(): void {
    for (const one of this.#hashes.values()) {
      const all = this.#comparableWith(one);
      const differs = all.some(({ hash }) => hash !== one.hash);
      if (differs && this.#majorityOf(all) === undefined) this.#raise(one, false);
    }
  }

  keepMembers(isMember: (member: number) => boolean): void {
    for (const known of [this.#alarms, this.#hashes]) {
      for (const member of known.keys()) if (!isMember(member)) known.delete(member);
    }
  }

  #comparableWith({ compacted }: StoreHash): StoreHash[] {
    return [...this.#hashes.values()].filter(other => other.compacted === compacted);
  }

  #majorityOf(all: readonly StoreHash[]): StoreHash | undefined {
    const voters = this.#parts.voters();
    const votes = all.filter(({ member }) => voters.includes(member));
    return votes.find(
      one => 2 * votes.filter(({ hash }) => hash === one.hash).length > voters.length,
    );
  }

  #raise({ member, revision }: StoreHash, isOutvoted: boolean): void {
    const known = this.#alarms.get(member);
    if (known !== undefined && (known.isOutvoted || !isOutvoted)) return;
    const what = `alarm CORRUPT: the store of ${this.#parts.nameOf(member)} differs at revision ${revision}`;
    const text = isOutvoted
      ? `${what} from that of most members. Stop it, move its --data-dir away, and start it again`
      : `${what} from another member's, and no majority agrees on either. Compare their keys`;
    this.#alarms.set(member, { text, isOutvoted });
    this.#parts.raised(text);
  }
}
