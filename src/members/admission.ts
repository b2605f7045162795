// What a node without data does before anything else: it asks. Until it knows that it never voted, it
// has no links, so it neither votes nor acknowledges; and it founds a cluster only when every node of
// its settings is as empty as itself. A majority would not do: two wiped members would found a second
// history while the third, which holds the data, is down.
//
// A pure state machine: answers go in, one decision comes out.

import type { NodeId } from '../raft/types.ts';
import type { Introduction, PeerAddress } from '../wire/introduction.ts';

export type Decision =
  /** All are empty, and this node is the one that founds. */
  | { readonly kind: 'found'; readonly founders: readonly Introduced[] }
  /** A cluster knows this very replica, which never took part in it. */
  | { readonly kind: 'enter'; readonly by: Introduction };

export interface Introduced {
  readonly id: NodeId;
  readonly introduction: Introduction;
}

/** How the reasons speak to whoever runs this node. */
export interface Words {
  nameOf(id: NodeId): string;
  /** What the list of founders is called in the settings. */
  readonly list: string;
  /** What to do for a node that no cluster knows. */
  add(id: NodeId): string;
  /** ... and for one that has lost its data and did not ask to be taken back. */
  replace(id: NodeId): string;
  /** How a node comes back whose data is not used any more, for it was removed. */
  readonly afterRemoval: string;
  /** What makes one member's data a new cluster. */
  readonly recovery: string;
}

/** Words for applications that embed a node. */
export const API_WORDS: Words = {
  nameOf: id => `node ${id}`,
  list: '`peers`',
  add: id => `Add it with members.add(${id}) on one of them`,
  replace: id => `Call members.replace(${id}) on another node: it then takes part as a new replica`,
  afterRemoval:
    'To bring it back, empty its data directory, start it with `join: true`, and add it.',
  recovery: 'recoverCluster()',
};

export interface AdmissionSettings {
  readonly id: NodeId;
  readonly birth: number;
  readonly peers: readonly PeerAddress[];
  /** Null for a node that others add: it never founds. */
  readonly founders: readonly NodeId[] | null;
  /** Whether this node asks to be taken back. */
  readonly returns: boolean;
  /** It has its place, but its state is lost, and with it who else has one. */
  readonly lacksState: boolean;
  readonly words: Words;
}

const ALL_LACK_STATE =
  'all members have lost their states: there is nobody who could send one. What is left of the data is where ' +
  'it was. Begin a new cluster from a backup, or put back the newest whole copy of what one of them has lost';

export class Admission {
  readonly #settings: AdmissionSettings;
  readonly #heard = new Map<NodeId, Introduction>();
  /** Why the address of a peer gives no answer, in words. */
  readonly #silent = new Map<NodeId, string>();
  /** The first cluster of which a member answered here. */
  #seen: Introduction | null = null;

  constructor(settings: AdmissionSettings) {
    this.#settings = settings;
  }

  heard(id: NodeId, introduction: Introduction): Decision | null {
    if (id === this.#settings.id) return null;
    if (introduction.cluster !== 0) this.#seen ??= introduction;
    this.#heard.set(id, introduction);
    this.#silent.delete(id);
    return this.decide();
  }

  /** Its address does not answer, or somebody else does: what it has said before may be over. */
  silent(id: NodeId, problem: string): void {
    this.#heard.delete(id);
    this.#silent.set(id, problem);
  }

  decide(): Decision | null {
    const { id, birth } = this.#settings;
    for (const by of this.#members()) {
      if (by.members.some(member => member.id === id && member.birth === birth)) {
        return { kind: 'enter', by };
      }
    }
    return this.#isFounder() ? { kind: 'found', founders: this.#founders() } : null;
  }

  /** For whom or what this node waits, and what a person can do. */
  get reason(): string {
    return this.#refusedBy() ?? this.#missing() ?? this.#otherList() ?? this.#founding();
  }

  /** What has come to an end when another cluster than the one seen before is founded; null: nothing. */
  lossBy(founded: number): string | null {
    if (this.#seen === null || this.#seen.cluster === founded) return null;
    const names = this.#names(this.#seen.members.map(({ id }) => id));
    return (
      `the data of the cluster of ${names} is lost: one member after the other came back with an empty disk, ` +
      'the next one before the last one had caught up. This is a new cluster, and it is empty. Restart a member ' +
      'only when the one before is ready'
    );
  }

  /** The nodes that belong to a cluster; the one that knows most first. */
  #members(): Introduction[] {
    const members = [...this.#heard.values()].filter(({ cluster }) => cluster !== 0);
    return members.sort((a, b) => b.index - a.index);
  }

  #isFounder(): boolean {
    const { id, founders } = this.#settings;
    if (founders === null || Math.min(...founders) !== id) return false;
    return founders.every(founder => founder === id || this.#agrees(founder));
  }

  /** Empty, and started with the same members. */
  #agrees(founder: NodeId): boolean {
    const theirs = this.#heard.get(founder);
    return theirs !== undefined && theirs.cluster === 0 && this.#isSameList(theirs);
  }

  #isSameList({ members }: Introduction): boolean {
    const { founders } = this.#settings;
    if (founders === null || members.length !== founders.length) return false;
    return members.every(({ id }) => founders.includes(id));
  }

  #founders(): Introduced[] {
    const { id, founders } = this.#settings;
    const others = (founders ?? []).filter(founder => founder !== id);
    return others.map(other => ({ id: other, introduction: this.#heard.get(other)! }));
  }

  #refusedBy(): string | null {
    const { id, returns, words } = this.#settings;
    // A node that has just got its place knows no members yet.
    const member = this.#members().find(({ members }) => members.length > 0);
    if (member === undefined) return null;
    const names = this.#names(member.members.map(known => known.id));
    if (this.#isExpectedBy(member)) {
      return `${words.nameOf(id)} is expected by its cluster (${names}), which lets it in once a majority runs`;
    }
    if (!this.#hasPlaceIn(member)) {
      return `there is a cluster of ${names}, and ${words.nameOf(id)} is not in it. ${words.add(id)}`;
    }
    const lost =
      `${words.nameOf(id)} is a member of its cluster (${names}), but its data is gone, and with it what ` +
      'it has promised';
    if (!returns && this.#hasQuorum(member)) return `${lost}. ${words.replace(id)}`;
    const back = returns ? 'The others take it back as a new replica' : 'It can be replaced';
    return (
      `${lost}. ${back} once a majority runs with its data. If that is lost for good, go on from one ` +
      `member that has it: ${words.recovery}`
    );
  }

  #isExpectedBy({ members }: Introduction): boolean {
    const { id, peers, returns } = this.#settings;
    const own = returns ? peers.find(peer => peer.id === id)?.address : undefined;
    return members.some(known => known.birth === 0 && (known.id === id || known.address === own));
  }

  /** Whether a quorum of its cluster has answered here. */
  #hasQuorum({ cluster, members }: Introduction): boolean {
    const here = this.#members().filter(other => other.cluster === cluster);
    return 2 * here.length > members.length;
  }

  /** Under its id or, when it asks to be taken back, under its address. */
  #hasPlaceIn({ members }: Introduction): boolean {
    const { id, peers, founders, returns } = this.#settings;
    if (members.some(known => known.id === id)) return true;
    const own = peers.find(peer => peer.id === id)?.address;
    return returns && founders !== null && members.some(({ address }) => address === own);
  }

  #missing(): string | null {
    const { id, peers, founders, lacksState, words } = this.#settings;
    const missing = peers.filter(peer => peer.id !== id && !this.#heard.has(peer.id));
    if (missing.length === 0) return null;
    const list = missing.map(({ id: other, address }) => {
      return `${words.nameOf(other)} at ${address} (${this.#silent.get(other) ?? 'not asked yet'})`;
    });
    const who = `no answer from ${list.join(', ')}`;
    if (lacksState) return `${who}. The state of this node is lost: start a member that has it`;
    if (founders === null) return `${who}. This node joins a cluster: start one of its members`;
    return (
      `${who}. It may hold this cluster's data, so nothing is founded without it: start it, or mend ` +
      `what is said here. If this is a new cluster that shall begin without it, leave it out of ${words.list} on all nodes`
    );
  }

  #otherList(): string | null {
    const { founders, lacksState, words } = this.#settings;
    if (lacksState) return ALL_LACK_STATE;
    if (founders === null) {
      return 'there is no cluster yet that this node could join. Start its founders first';
    }
    for (const [other, theirs] of this.#heard) {
      if (!founders.includes(other) || this.#isSameList(theirs)) continue;
      const ids = theirs.members.map(({ id }) => id);
      const list = ids.length === 0 ? 'to join a cluster' : `with ${this.#names(ids)}`;
      return (
        `${words.nameOf(other)} was started ${list}, this one with ${this.#names(founders)}. ` +
        `Start all founders with the same ${words.list}`
      );
    }
    return null;
  }

  #names(ids: readonly NodeId[]): string {
    return ids.map(id => this.#settings.words.nameOf(id)).join(', ');
  }

  #founding(): string {
    const { founders, words } = this.#settings;
    return `${words.nameOf(Math.min(...(founders ?? [0])))} is about to found the cluster`;
  }
}
