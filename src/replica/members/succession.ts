// When the quorum of a cluster is lost for good, a person may let one member's data go on as a new cluster
// (lost-quorum.ts). Members that come back with their old data could be a quorum of the old cluster, and both
// would accept writes. So whoever hears of the new one takes part in no election of the old one, and keeps
// that on its disk, unless the old one has a leader: then somebody gave up a cluster that lives, and it goes
// on. People are told so on both sides, again and again.
//
// Nobody stops, and the new cluster ignores the old one: it says whose data it went on with, and a member
// believes that only of a replica that its own address book lists.

import type { Clock } from '../../base/clock.ts';
import type { LogLevel } from '../../base/log.ts';
import type { Page } from '../../members/address-book.ts';
import type { Words } from '../../members/admission.ts';
import type { NodeId } from '../../raft/types.ts';
import type { Introduction, Origin, PeerAddress } from '../../wire/introduction.ts';

export interface SuccessionParts {
  readonly id: NodeId;
  readonly clock: Clock;
  readonly words: Words;
  /** A cluster that elects nobody for as long does not work any more. */
  readonly requestTimeoutMs: number;
  readonly log: (level: LogLevel, message: string) => void;
  /** For the next start: whose data went on as another cluster; null when the own one goes on after all. */
  keepHeir(heir: Origin | null): void;
}

/** The new cluster, as this node was told of it. */
interface Heir {
  readonly origin: Origin;
  /** The member whose data went on there. */
  readonly original: NodeId;
  readonly teller: NodeId;
}

const REMIND_MS = 60_000;

export class Succession {
  readonly #parts: SuccessionParts;
  #heir: Heir | null = null;
  #ledAt = Number.NEGATIVE_INFINITY;
  #isLeft = false;
  /** The disk says so too. */
  #isKept = false;
  /** When another cluster of the same past was seen that this one works beside, and when that was said. */
  #rivalAt = Number.NEGATIVE_INFINITY;
  #warnedAt = Number.NEGATIVE_INFINITY;

  constructor(parts: SuccessionParts) {
    this.#parts = parts;
  }

  /** The old cluster is over, as far as this node can tell. */
  get isLeft(): boolean {
    return this.#isLeft;
  }

  /** For the others: what this node waits for. Null while its cluster goes on. */
  get heir(): Origin | null {
    return this.#isLeft ? (this.#heir?.origin ?? null) : null;
  }

  /** What has happened and what a person can do; null while this cluster goes on. */
  get reason(): string | null {
    return this.#heir === null || !this.#isLeft ? null : this.#describe(this.#heir);
  }

  /** This node knew it when it was stopped: the new cluster may be out of reach by now. */
  recall(origin: Origin, page: Page): void {
    this.#isLeft = this.#learn(origin, null, page);
    this.#isKept = true;
  }

  /** Somebody of another cluster introduced himself. */
  met(teller: NodeId, { origin, isLed, members }: Introduction, page: Page): void {
    const { clock, words } = this.#parts;
    const isFollowed = origin !== null && this.#learn(origin, teller, page);
    const original = members.find(({ birth }) => birth === page.origin?.birth);
    const isOld = isLed && original !== undefined;
    // Who is awaited without data went on with it, alone as this cluster did, or follows one that did.
    const isTwin = !isFollowed && isLed && origin !== null && isAwaited(teller, page);
    if (isFollowed || isOld || isTwin) this.#rivalAt = clock.now();
    const name = words.nameOf(teller);
    if (isOld) this.#warn(wentOnBeside(words, original.id, `${name} is a member of the old one`));
    else if (isTwin) this.#warn(`${words.recovery} made both, and ${name} is in the other one`);
  }

  /** A member of this cluster introduced itself, which may wait for another one. */
  heard(teller: NodeId, { origin }: Introduction, page: Page): void {
    // Where there has been a leader, that member had only lost the others from sight.
    const isNews = this.#heir === null && this.#ledAt === Number.NEGATIVE_INFINITY;
    if (origin !== null && isNews) this.#learn(origin, teller, page);
  }

  #learn(origin: Origin, teller: NodeId | null, page: Page): boolean {
    if (!isNewer(origin, page.origin)) return false;
    const original = [...page.members].find(([, { birth }]) => birth === origin.birth)?.[0];
    // This node's own data lives here: what went on elsewhere is a copy of it.
    if (original === undefined || original === this.#parts.id) return false;
    this.#heir = { origin, original, teller: teller ?? original };
    return true;
  }

  /** Looks at how things stand; `isLinked`: that member is connected, as one of this cluster. */
  look(leader: NodeId, isLinked: (member: NodeId) => boolean): void {
    const { clock, requestTimeoutMs } = this.#parts;
    if (leader !== 0) this.#ledAt = clock.now();
    // The cluster works, and nobody of the other one was ever seen.
    if (leader !== 0 && this.#rivalAt === Number.NEGATIVE_INFINITY) this.#heir = null;
    const heir = this.#heir;
    const worksNoMore = clock.now() - this.#ledAt >= requestTimeoutMs;
    this.#isLeft = heir !== null && worksNoMore && !isLinked(heir.original);
    // Where this process has seen a leader, what went on may be a copy that somebody made to look at it.
    const isCertain = this.#isLeft && this.#ledAt === Number.NEGATIVE_INFINITY;
    if (isCertain !== this.#isKept) this.#parts.keepHeir(isCertain ? heir!.origin : null);
    this.#isKept = isCertain;
    if (leader !== 0 && heir !== null) {
      this.#warn(wentOnBeside(this.#parts.words, heir.original, 'this one is the old one'));
    }
  }

  /** Not of a rival that has not shown itself since the last time. */
  #warn(how: string): void {
    const { clock, log } = this.#parts;
    if (this.#rivalAt <= this.#warnedAt || clock.now() - this.#warnedAt < REMIND_MS) return;
    this.#warnedAt = clock.now();
    log(
      'error',
      `there are two clusters with the same past, and both accept writes: ${how}. Decide for one of them, ` +
        'stop all members of the other, and let them come back with empty data directories.',
    );
  }

  #describe({ teller, original }: Heir): string {
    const { id, words } = this.#parts;
    const { nameOf } = words;
    const by = teller === original ? '' : ` (${nameOf(teller)} says so)`;
    const back = this.#isKept
      ? `stop all members of both, and use ${words.recovery} on the old member with the newest data`
      : 'stop all members of the new one first, then start the old ones again';
    return (
      `the data of ${nameOf(original)} went on as a new cluster, made by ${words.recovery}${by}, and ` +
      `${nameOf(id)} still has the data of the old one, which elects no leader any more. To take part in the ` +
      'new one, stop this node, empty its data directory, and start it again. If the old one shall go on ' +
      `instead, ${back}`
    );
  }
}

function wentOnBeside({ nameOf, recovery }: Words, original: NodeId, which: string): string {
  return (
    `the data of ${nameOf(original)} went on as a new one, made by ${recovery}, while the old one has a ` +
    `leader (${which})`
  );
}

/** This cluster went on without that member, whose place waits for it. */
function isAwaited(id: NodeId, { origin, wishes }: Page): boolean {
  return origin !== null && wishes.get(id)?.birth === 0;
}

/** The same data may have gone on alone more than once; the longer log did so later. */
export function isNewer(theirs: Origin, own: Origin | null): boolean {
  return own === null || own.birth !== theirs.birth || own.index < theirs.index;
}

/**
 * Where members of the old cluster may still be. They hear of the new one soonest when it asks for them: it may
 * have moved, and they could elect a leader before they find it.
 */
export function leftBehind({ origin, wishes }: Page): PeerAddress[] {
  if (origin === null) return [];
  const awaited = [...wishes].filter(([, { address, birth }]) => birth === 0 && address !== '');
  return awaited.map(([id, { address }]) => ({ id, address }));
}
