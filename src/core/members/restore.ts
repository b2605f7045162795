// Restore at an empty start (docs/adr/0032). Once all initial members are empty, each one chooses a backup
// and puts its checksum into its handshake. If all agree, the member with the lowest id loads the backup as the first
// snapshot of a new cluster. The others join that cluster, and receive the snapshot from it. Without a backup, existing
// data is imported in the same way.
//
//   idle <--> finding
//   idle ---> loading ---> loaded ---> installing ---> the node is a member
//     ^----------'------------'   the load failed, or a peer has changed
//
// The node answers as an empty one until the snapshot is in its log. So a crash leaves either nothing, or one member
// of a cluster whose initial members can still join it.

import { randomId } from '../base/clock.ts';
import { firstConfig } from './address-book.ts';
import { type Context, idsOf } from './context.ts';
import { IMPORT, type RestoreStatus } from './empty-node-status.ts';
import { bootstrapFormats } from './formats.ts';
import type { BackupLookup } from './io.ts';
import type { WaitReason } from './notices.ts';
import { type EmptyPeers, importOf } from './start/empty.ts';
import type { StartPlan } from './start/plan.ts';

/** The pause between two lookups while the backup location keeps the cluster from starting. */
const LOOK_AGAIN_MS = 2000;
/** A long wait slows down, because a bucket bills each request. */
const LONG_WAIT = { lookups: 30, lookAgainMs: 10_000 };
/** The pause after a failed load, which may have written gigabytes. It doubles with each failure. */
const LOAD_AGAIN_MS = { first: 10_000, max: 300_000 };

/** The location is read again while it blocks the start, so that the operator's fix needs no restart. */
const BLOCKED_BY_LOCATION: readonly WaitReason['code'][] = [
  'backupUnreadable',
  'backupUndecided',
  'backupsDiffer',
  'emptyRefused',
  'importFailed',
  'importsDiffer',
];

type Phase =
  | { readonly kind: 'idle' | 'finding' | 'installing' }
  /** `peers` are the replicas that the snapshot lists as members. */
  | { readonly kind: 'loading' | 'loaded'; readonly peers: EmptyPeers };

const IDLE: Phase = { kind: 'idle' };

export class Restore {
  readonly #node: Context;
  #phase: Phase = IDLE;
  /** Null until the backup location has been read. */
  lookup: BackupLookup | null;
  #lookAgainAt = Number.NEGATIVE_INFINITY;
  #lookups = 0;
  #failedLoads = 0;

  constructor(node: Context) {
    this.#node = node;
    this.lookup = node.settings.restores === true ? null : { kind: 'none' };
  }

  /** The snapshot may be in the log already, so the node must not join another cluster. */
  get isInstalling(): boolean {
    return this.#phase.kind === 'installing';
  }

  /** The status for this node's handshake; undefined if the node agrees to an empty cluster. */
  get status(): RestoreStatus | undefined {
    const lookup = this.lookup;
    if (lookup === null) return { state: 'checking' };
    if (lookup.kind === 'found') return { state: 'found', checksum: lookup.checksum };
    if (lookup.kind !== 'none') return { state: 'unreadable' };
    if (importOf(this.#node.settings, lookup) !== undefined)
      return { state: 'found', checksum: IMPORT };
    return this.#node.settings.refusesEmpty === true ? { state: 'required' } : undefined;
  }

  /** No lookup is in progress, whose result could change the plan. */
  get isIdle(): boolean {
    return this.#phase.kind === 'idle';
  }

  /** Takes the next step of the plan. */
  advance(plan: StartPlan): void {
    const phase = this.#phase;
    const wait = plan.action === 'wait' ? plan.reason : null;
    if (phase.kind === 'loaded') return this.#installOrDiscard(phase.peers, plan);
    if (phase.kind !== 'idle') return;
    if (plan.action === 'restore') this.#load(plan.peers);
    else if (wait !== null && this.#needsLookup(wait)) {
      this.#phase = { kind: 'finding' };
      this.#node.emit({ kind: 'findBackup' });
    }
  }

  recordLookup(lookup: BackupLookup): void {
    this.#phase = IDLE;
    this.lookup = lookup;
    const pauseMs = ++this.#lookups > LONG_WAIT.lookups ? LONG_WAIT.lookAgainMs : LOOK_AGAIN_MS;
    this.#lookAgainAt = this.#node.facts.now + pauseMs;
  }

  recordLoad(problem: string | null): void {
    if (problem !== null) {
      this.recordLookup({
        kind: this.lookup?.kind === 'none' ? 'importFailed' : 'unreadable',
        problem,
      });
      const { first, max } = LOAD_AGAIN_MS;
      this.#lookAgainAt = this.#node.facts.now + Math.min(first * 2 ** this.#failedLoads++, max);
    } else if (this.#phase.kind === 'loading') this.#phase = { ...this.#phase, kind: 'loaded' };
  }

  /** Ends the work in progress, because the node has joined a cluster. */
  cancel(): void {
    if (this.#phase.kind !== 'idle') this.#node.emit({ kind: 'discardBackup' });
    this.#phase = IDLE;
  }

  #needsLookup({ code }: WaitReason): boolean {
    const { settings, facts } = this.#node;
    if (this.lookup === null) return code === 'checkingBackup';
    const isDue =
      (settings.restores === true || code === 'importFailed') && facts.now >= this.#lookAgainAt;
    return isDue && BLOCKED_BY_LOCATION.includes(code);
  }

  #load(peers: EmptyPeers): void {
    const { id, birth, address, random } = this.#node.settings;
    const backup = this.lookup?.kind === 'found' ? this.lookup : null;
    const members = [{ id, birth, address }, ...peers];
    const formats = bootstrapFormats(peers, this.#node.settings);
    const first = firstConfig(randomId(random), members, formats, backup?.predecessors);
    this.#phase = { kind: 'loading', peers };
    if (backup === null) {
      this.#node.notify({
        code: 'importing',
        members: idsOf(members),
        source: this.#node.settings.imports!,
      });
      return this.#node.emit({ kind: 'loadBackup', id: IMPORT, checksum: IMPORT, ...first });
    }
    const { name, passedOver } = backup;
    const later = passedOver && { passedOver };
    this.#node.notify({ code: 'restoring', members: idsOf(members), backup: name, ...later });
    this.#node.emit({ kind: 'loadBackup', id: backup.id, checksum: backup.checksum, ...first });
  }

  /** A load takes long. A peer that has come back with a new directory meanwhile could not join the cluster. */
  #installOrDiscard(listed: EmptyPeers, plan: StartPlan): void {
    if (plan.action === 'wait' && !BLOCKED_BY_LOCATION.includes(plan.reason.code)) return;
    const areSame =
      plan.action === 'restore' && listed.every(({ birth }, i) => birth === plan.peers[i]?.birth);
    if (!areSame) return this.cancel();
    this.#phase = { kind: 'installing' };
    this.#node.emit({ kind: 'installBackup' });
  }
}
