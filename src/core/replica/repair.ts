// Automatic repair: a member whose data is damaged rejoins its cluster as a new replica.
//
// The member first asks the leader to replace it. Meanwhile it runs no Raft core, so it neither votes nor acknowledges,
// and its files stay in place. The leader commits the request in the full configuration, then removes the old replica,
// and only then adds the new one (members/next-change.ts). A member that lists the new replica id therefore proves that
// a quorum of the others has every committed entry. Only then are the damaged files set aside, unless
// they have committed entries that the cluster lacks: that can happen after a start from old copies of volumes. If the
// damage hides whether they have any, the node reports the folder until an operator has seen it (set-aside-check.ts).
//
// With automatic membership, a removed member joins again in the same way, once it is declared (docs/adr/0033).

import {
  type AdviceListener,
  adviceText,
  type Explanation,
  explain,
  type PlainAdvice,
} from '../base/advice/advice.ts';
import { NOT_REPAIRED_ADVICE, OTHER_CLUSTER_ADVICE } from '../base/advice/stored-data.ts';
import { LIBRARY_WORDING, type Wording } from '../base/advice/wording.ts';
import { type Clock, pause, type Random, randomId } from '../base/clock.ts';
import { KontikiError, messageOf } from '../base/errors.ts';
import { hasCode } from '../base/files.ts';
import { divergedFromCluster } from '../engine/driver/diverged.ts';
import { isRemoval, NotRepairedError } from '../engine/driver/errors.ts';
import type { NodeId } from '../engine/raft/types.ts';
import { DAMAGE_ADVICE, type Identity } from '../engine/storage/log-store.ts';
import type { DamagedStore, RepairableStore } from '../engine/storage/set-aside.ts';
import type { Introduction, PeerAddress } from '../engine/wire/introduction.ts';
import { FORMATS_MIN, WIRE_VERSION } from '../engine/wire/message.ts';
import type { GuardedTransport } from '../engine/wire/transport.ts';
import { Application } from '../members/application.ts';
import { encodeEmptyNodeStatus } from '../members/empty-node-status.ts';
import { type Comparison, compareHistories, type Evidence } from '../members/fork.ts';
import { explainUnlisted } from './members/auto-members-texts.ts';
import { MAY_HOLD_WRITES } from './set-aside-check.ts';

/** The time to wait for the replacement. After it the start fails, and a supervisor's next start tries again. */
export const REPAIR_WAIT_MS = 30_000;
/** A node that knows no peers waits this long for one to connect. Without any, it may be the only member. */
const FIRST_CONTACT_MS = 5000;
/** A removed member logs why it waits after this long, and then at doubling intervals. */
const FIRST_LOG_MS = 5000;
const PROBE_MS = 250;
const ADDRESSES_MAX = 64;
/** Replaces the usual advice, which is to turn automatic repair on. */
const ADVICE_AFTER_FAILURE = adviceText(NOT_REPAIRED_ADVICE);

/** The node's place in its cluster, from its settings and whatever is left of its identity. */
export interface RepairLinks {
  readonly identity: Pick<Identity, 'clusterId' | 'nodeId'>;
  /** A new transport, which the repair starts and closes. */
  readonly transport: GuardedTransport;
  readonly address: string;
  readonly peers: readonly PeerAddress[];
  /** With automatic membership: the addresses that the node declares as the members, including its own. */
  readonly declares?: readonly string[] | undefined;
}

export interface RepairParts {
  readonly clock: Clock;
  readonly random: Random;
  readonly log: (level: 'info' | 'warn', message: string) => void;
  readonly onAdvice?: AdviceListener | undefined;
  /** Default: the library's. */
  readonly words?: Wording;
  /** Ends the wait, for a shutdown. */
  readonly signal?: AbortSignal | undefined;
  /** This process was a working member before its removal, so its list is not a new one. */
  readonly hasServed?: boolean | undefined;
  openDamaged(): Promise<RepairableStore>;
  /** What a state machine with its own durable state has applied. Called while the directory is locked. */
  readStateHistory?: (() => Promise<Evidence>) | undefined;
  connect(stored: Identity | null): RepairLinks | Promise<RepairLinks>;
}

/**
 * Has the cluster replace this node's replica, and then sets its files aside. For damaged data it rejects with the code
 * of `failure` if that does not happen in time. A removed node waits until `signal`, and then rejects with `failure`.
 */
export async function replaceReplica(
  reason: 'damaged' | 'removed',
  failure: KontikiError,
  parts: RepairParts,
): Promise<void> {
  const isDamaged = reason === 'damaged';
  const store = await parts.openDamaged();
  try {
    if (store.diverged !== undefined) await stopAsDiverged(store, store.diverged, failure, parts);
    const damage = failure.message.replace(DAMAGE_ADVICE, 'Wait for the result of the repair');
    if (isDamaged)
      parts.log(
        'warn',
        `the data is damaged, so this node asks its cluster to replace it: ${damage}`,
      );
    else
      parts.log('info', 'this node was removed. It keeps its data, and waits to be declared again');
    const links = await parts.connect(store.identity);
    const birth = randomId(parts.random);
    const request = new ReplacementRequest(links, birth, parts, !isDamaged && parts.hasServed);
    const obstacle = await request.wait(isDamaged ? 'limited' : 'unlimited');
    if (obstacle !== null) throw isDamaged ? notRepaired(failure, obstacle) : failure;
    const found = await compareFiles(store, request.confirmation!, parts);
    if (found.kind === 'forked')
      await stopAsDiverged(
        store,
        divergedFromCluster(found.index, parts.words).text,
        failure,
        parts,
      );
    const facts = { isRemoved: !isDamaged, isVerified: found.kind === 'same' };
    const { clusterId, nodeId } = links.identity;
    const kept = await store.setAside({ clusterId, nodeId, birth }, failure.message, facts);
    const fate = facts.isVerified
      ? 'The cluster has all their writes, so delete them once the node is healthy.'
      : MAY_HOLD_WRITES;
    parts.log(
      'warn',
      isDamaged
        ? `the cluster has replaced this node, which now fetches the data again. Its damaged files are kept in ${kept}. ${fate} Check the disk.`
        : `the cluster has added this node again, which now fetches the data. Its files from before the removal are kept in ${kept}. ${fate}`,
    );
  } finally {
    await store.close();
  }
}

/** Probes the members with the handshake of a new, empty replica, until one of them lists that replica. */
class ReplacementRequest {
  /** The handshake of a member that lists the new replica. */
  confirmation: Introduction | null = null;
  readonly #links: RepairLinks;
  readonly #parts: RepairParts;
  readonly #introduction: Introduction;
  readonly #application: Application | null;
  /** From the settings and from handshakes: the leader must be probed, and the settings may not list it. */
  readonly #addresses = new Map<NodeId, string>();
  readonly #probing = new Set<string>();
  #lastMember: Introduction | null = null;
  #hasMetOtherCluster = false;

  constructor(links: RepairLinks, birth: number, parts: RepairParts, hasServed = false) {
    this.#links = links;
    this.#application = links.declares ? new Application(links.declares, hasServed) : null;
    this.#parts = parts;
    this.#introduction = {
      cluster: 0,
      birth,
      run: randomId(parts.random),
      address: links.address,
      returns: true,
      isLed: false,
      index: 0,
      // Without initial members, no empty peer counts this node towards a bootstrap.
      members: [],
      origin: null,
      formats: FORMATS_MIN,
      reads: WIRE_VERSION,
    };
    for (const peer of links.peers) this.#addPeer(peer);
  }

  /** Resolves to null once the replacement is confirmed, or to the reason why it was not. */
  async wait(time: 'limited' | 'unlimited'): Promise<string | null> {
    const { transport } = this.#links;
    const { clock, signal, log, onAdvice } = this.#parts;
    const introduce = (): Introduction => {
      const card = encodeEmptyNodeStatus({ repair: true, ...this.#application?.status });
      return { ...this.#introduction, card };
    };
    transport.guard({
      get introduction() {
        return introduce();
      },
      addressesOf: id => [this.#addresses.get(id) ?? ''].filter(address => address !== ''),
      refusal: () => 'undecided',
      met: (id, theirs) => this.#onHandshake(id, theirs),
    });
    try {
      await transport.start({ receive() {}, unreachable() {} });
      const startedAt = clock.now();
      let logAfterMs = FIRST_LOG_MS;
      while (this.confirmation === null) {
        if (signal?.aborted === true) return 'the node was told to stop';
        const limitMs = this.#addresses.size === 0 ? FIRST_CONTACT_MS : REPAIR_WAIT_MS;
        const waitedMs = clock.now() - startedAt;
        if (time === 'limited' && waitedMs >= limitMs) return this.#obstacle([]).text;
        if (time === 'unlimited' && waitedMs >= logAfterMs) {
          logAfterMs *= 2;
          const { text, advice } = this.#obstacle([
            { when: 'noDataLeft', action: 'startAsInitial' },
          ]);
          log('warn', `waiting to join the cluster again: ${text}.`);
          onAdvice?.(advice);
          // The next line must not repeat the answer of a member that is gone by then.
          this.#lastMember = null;
          this.#hasMetOtherCluster = false;
        }
        for (const [id, address] of this.#addresses) this.#probe(id, address);
        await pause(clock, PROBE_MS);
      }
      return null;
    } finally {
      await transport.close();
    }
  }

  #probe(id: NodeId, address: string): void {
    if (this.#probing.has(address)) return;
    this.#probing.add(address);
    this.#links.transport.ask(address, answer => {
      this.#probing.delete(address);
      if (answer.problem !== null && answer.isOtherCluster) this.#hasMetOtherCluster = true;
      if (answer.problem === null && (answer.node === id || !answer.doubt)) {
        this.#onHandshake(answer.node, answer.introduction);
      }
    });
  }

  #onHandshake(peer: NodeId, theirs: Introduction): void {
    if (theirs.cluster === 0) return;
    const { nodeId } = this.#links.identity;
    const { birth } = this.#introduction;
    this.#lastMember = theirs;
    this.#application?.recordAnswer(theirs);
    for (const member of [...theirs.members, { id: peer, address: theirs.address }])
      this.#addPeer(member);
    if (theirs.members.some(member => member.id === nodeId && member.birth === birth))
      this.confirmation = theirs;
  }

  #addPeer({ id, address }: PeerAddress): void {
    const hasRoom = this.#addresses.has(id) || this.#addresses.size < ADDRESSES_MAX;
    if (id !== this.#links.identity.nodeId && address !== '' && hasRoom)
      this.#addresses.set(id, address);
  }

  #obstacle(ifAlone: readonly PlainAdvice[]): Explanation {
    const member = this.#lastMember;
    if (member === null && this.#hasMetOtherCluster)
      return explain(
        'only members of another cluster answer, as after a restore with a new token',
        OTHER_CLUSTER_ADVICE,
      );
    if (member === null) return explain('no other member with intact data answers', ifAlone);
    if (!member.members.some(({ id }) => id === this.#links.identity.nodeId)) {
      const problem = 'the cluster does not list this node as a member';
      if (member.isLed && member.members.some(({ address }) => address === this.#links.address))
        return explain(`${problem}, and has given its address to a member with another id`, [
          { action: 'moveIgnoredData' },
        ]);
      return this.#application === null
        ? explain(problem, [])
        : explainUnlisted(
            problem,
            this.#application.isOutdated,
            this.#parts.words ?? LIBRARY_WORDING,
          );
    }
    const problem = member.isLed
      ? 'the leader has not replaced this node. Another process may be running with its id'
      : 'the other members have no leader, because too few of them are running with intact data';
    return explain(problem, []);
  }
}

/** @param theirs The handshake of a member that lists the new replica. */
async function compareFiles(
  store: DamagedStore,
  theirs: Introduction,
  { log, readStateHistory }: RepairParts,
): Promise<Comparison> {
  const unreadable = (what: string) => (error: unknown) => {
    log('warn', `the ${what} can't be compared with the cluster's log: ${messageOf(error)}`);
    return null;
  };
  const inLog = (await store.readHistory?.().catch(unreadable('log'))) ?? null;
  const inState = await readStateHistory?.().catch(error => {
    // A failed sync says nothing about the database, so the next start compares again.
    if (hasCode(error, 'EIO')) throw error;
    return unreadable('database')(error);
  });
  const files = inState === undefined ? [inLog] : [inLog, inState];
  return compareHistories(files, { ...theirs, replacedAt: theirs.index });
}

/** The files may hold the only copy of acknowledged writes, so the operator has to choose a history. */
async function stopAsDiverged(
  store: DamagedStore,
  diverged: string,
  failure: KontikiError,
  { log }: RepairParts,
): Promise<never> {
  // Also if the reason is stored already: a crash may have interrupted the marking.
  await store.markDiverged?.(diverged).catch(error => log('warn', messageOf(error)));
  const also = isRemoval(failure)
    ? 'This member was also removed, and does not join again by itself.'
    : `The data is also damaged (${failure.code}). Automatic repair has left it in place.`;
  throw new KontikiError('HISTORY_DIVERGED', 'not-applied', `${diverged} ${also}`);
}

function notRepaired(failure: KontikiError, obstacle: string): KontikiError {
  const damage = failure.text.replace(DAMAGE_ADVICE, ADVICE_AFTER_FAILURE).replace(/\.$/, '');
  const text = `${damage}. Automatic repair has changed nothing: ${obstacle}.`;
  return new NotRepairedError(failure.code, 'not-applied', text, { cause: failure });
}
