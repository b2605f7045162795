// Restore at an empty start (docs/adr/0032). Once all initial members are empty, each one looks for the newest backup
// and puts its checksum into its handshake. If all agree, the member with the lowest id loads the backup as the first
// snapshot of a new cluster. The others join that cluster, and receive the snapshot from it.
//
//   idle <--> finding
//   idle ---> loading ---> loaded ---> installing ---> the node is a member
//     ^----------'------------'   the load failed, or a peer has changed
//
// The node answers as an empty one until the snapshot is in its log. So a crash leaves either nothing, or one member
// of a cluster whose initial members can still join it.

import { randomId } from '../base/clock.ts';
import type { NodeId } from '../raft/types.ts';
import type { Introduction, KnownMember } from '../wire/introduction.ts';
import { firstConfig } from './address-book.ts';
import { type Context, idsOf } from './context.ts';
import { emptyNodeStatusOf, type RestoreStatus } from './empty-node-status.ts';
import { bootstrapFormats } from './formats.ts';
import type { BackupLookup } from './io.ts';
import type { WaitReason } from './notices.ts';

/** The pause between two lookups while the backup location keeps the cluster from starting. */
const LOOK_AGAIN_MS = 2000;
/** The pause after a failed load, which may have written gigabytes. */
const LOAD_AGAIN_MS = 10_000;

/**
 * A restore begins this long after the first lookup. Members that were added after the bootstrap are not in the settings,
 * so this node learns of them only when they dial it. They may have a quorum without it.
 */
const LATER_MEMBERS_WAIT_MS = 2000;

/** The other initial members, all of which have answered that they are empty. */
export type EmptyPeers = readonly (Introduction & KnownMember)[];

type Phase =
  | { readonly kind: 'idle' | 'finding' | 'installing' }
  /** `peers` are the replicas that the snapshot lists as members. */
  | { readonly kind: 'loading' | 'loaded'; readonly peers: EmptyPeers };

const IDLE: Phase = { kind: 'idle' };

export class Restore {
  readonly #node: Context;
  #phase: Phase = IDLE;
  /** Null until the backup location has been read. */
  #lookup: BackupLookup | null;
  #lookAgainAt = Number.NEGATIVE_INFINITY;
  #mayLoadAt: number | null = null;

  constructor(node: Context) {
    this.#node = node;
    this.#lookup = node.settings.restores === true ? null : { kind: 'none' };
  }

  /** The snapshot may be in the log already, so the node must not join another cluster. */
  get isInstalling(): boolean {
    return this.#phase.kind === 'installing';
  }

  /** The status for this node's handshake; undefined if the node agrees to an empty cluster. */
  get status(): RestoreStatus | undefined {
    const lookup = this.#lookup;
    if (lookup === null) return { state: 'checking' };
    if (lookup.kind === 'found') return { state: 'found', checksum: lookup.checksum };
    if (lookup.kind === 'unreadable') return { state: 'unreadable' };
    return this.#node.settings.refusesEmpty === true ? { state: 'required' } : undefined;
  }

  allowsEmptyCluster(peers: EmptyPeers): boolean {
    return this.#phase.kind === 'idle' && this.wait(peers) === null;
  }

  /** Takes the next step. Only the `isFounder` node, which has the lowest id, loads the backup. */
  advance(peers: EmptyPeers, isFounder: boolean): void {
    const wait = this.wait(peers);
    const phase = this.#phase;
    const { now } = this.#node.facts;
    this.#mayLoadAt ??= now + LATER_MEMBERS_WAIT_MS;
    if (phase.kind === 'loaded') return this.#installOrDiscard(phase.peers, peers, wait);
    if (phase.kind !== 'idle') return;
    if (this.#needsLookup(wait)) {
      this.#phase = { kind: 'finding' };
      this.#node.emit({ kind: 'findBackup' });
    } else if (isFounder && wait?.code === 'restoring' && now >= this.#mayLoadAt)
      this.#load(peers, wait.backup);
  }

  recordLookup(lookup: BackupLookup): void {
    this.#phase = IDLE;
    this.#lookup = lookup;
    this.#lookAgainAt = this.#node.facts.now + LOOK_AGAIN_MS;
  }

  recordLoad(problem: string | null): void {
    if (problem !== null) {
      this.recordLookup({ kind: 'unreadable', problem });
      this.#lookAgainAt = this.#node.facts.now + LOAD_AGAIN_MS;
    } else if (this.#phase.kind === 'loading') this.#phase = { ...this.#phase, kind: 'loaded' };
  }

  /** Ends the work in progress, because the node has joined a cluster. */
  cancel(): void {
    if (this.#phase.kind !== 'idle') this.#node.emit({ kind: 'discardBackup' });
    this.#phase = IDLE;
  }

  /** The reason why these empty nodes start no empty cluster; null if nothing is against it. */
  wait(peers: EmptyPeers): WaitReason | null {
    const lookup = this.#lookup;
    const { id: self, restores = false, refusesEmpty = false } = this.#node.settings;
    if (lookup === null) return { code: 'checkingBackup', node: self };
    if (lookup.kind === 'unreadable') return { code: 'backupUnreadable', problem: lookup.problem };
    const own = lookup.kind === 'found' ? lookup.checksum : null;
    for (const peer of peers) {
      const wait = disagreement(peer.id, emptyNodeStatusOf(peer).restore, own);
      if (wait !== null) return wait;
    }
    const founder = Math.min(self, ...idsOf(peers));
    if (lookup.kind === 'found') return { code: 'restoring', founder, backup: lookup.name };
    const refusing = refusesEmpty ? self : peers.find(peer => emptyNodeStatusOf(peer).restore)?.id;
    return refusing === undefined ? null : { code: 'emptyRefused', node: refusing, restores };
  }

  /** The location is read again while it blocks the start, so that the operator's fix needs no restart. */
  #needsLookup(wait: WaitReason | null): boolean {
    const { settings, facts } = this.#node;
    if (this.#lookup === null) return true;
    if (settings.restores !== true || facts.now < this.#lookAgainAt) return false;
    const code = wait?.code;
    return code === 'backupUnreadable' || code === 'backupsDiffer' || code === 'emptyRefused';
  }

  #load(peers: EmptyPeers, backup: string): void {
    const { id, birth, address, random } = this.#node.settings;
    const { checksum } = this.#lookup as BackupLookup & { kind: 'found' };
    const members = [{ id, birth, address }, ...peers];
    const formats = bootstrapFormats(peers, this.#node.settings);
    const first = firstConfig(randomId(random), members, formats);
    this.#phase = { kind: 'loading', peers };
    this.#node.notify({ code: 'restoring', members: idsOf(members), backup });
    this.#node.emit({ kind: 'loadBackup', checksum, ...first });
  }

  /** A load takes long. A peer that has come back with a new directory meanwhile could not join the cluster. */
  #installOrDiscard(listed: EmptyPeers, peers: EmptyPeers, wait: WaitReason | null): void {
    const areSame = listed.every(({ birth }, i) => birth === peers[i]?.birth);
    if (areSame && wait?.code === 'checkingBackup') return;
    if (!areSame || wait?.code !== 'restoring') return this.cancel();
    this.#phase = { kind: 'installing' };
    this.#node.emit({ kind: 'installBackup' });
  }
}

/** @param own The checksum of this node's backup; null if it has none. */
function disagreement(
  peer: NodeId,
  status: RestoreStatus | undefined,
  own: string | null,
): WaitReason | null {
  if (status?.state === 'checking') return { code: 'checkingBackup', node: peer };
  if (status?.state === 'unreadable') return { code: 'peerBackupUnreadable', peer };
  const theirs = status?.state === 'found' ? status.checksum : null;
  return theirs === own ? null : { code: 'backupsDiffer', peer, theirs, own };
}
