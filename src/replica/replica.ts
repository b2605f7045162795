// What runs below the state machine of a node that users embed: its driver, and its place among the
// members. In the thread of its user, or in one of its own (thread/).

import type { KontikiError } from '../base/errors.ts';
import { API_WORDS } from '../members/admission.ts';
import type { Configuration, Entry, LogIndex, NodeId, SnapshotMeta, Term } from '../raft/types.ts';
import type { LogStore } from '../storage/log-store.ts';
import { CatchUp } from './catch-up.ts';
import { Driver } from './driver/driver.ts';
import type {
  DriverEvents,
  DriverOptions,
  DriverReport,
  ReplyCodec,
} from './driver/driver-types.ts';
import type { Machine } from './driver/machine.ts';
import { handOver } from './hand-over.ts';
import type { MemberCalls } from './members/members.ts';
import { type MemberChange, Membership, type MembershipParts } from './members/membership.ts';

export interface NodeReport extends DriverReport {
  /** For whom or what a node without a place in a cluster waits; null while it has one. */
  readonly waitsFor: string | null;
  /** It has got its place, or got it back, and catches up: it counts for nothing until then. */
  readonly isComing: boolean;
  /** It lacks some of what was committed while it had no leader. */
  readonly isBehind: boolean;
  /** Its thread, if it has one of its own, stands still: the rest is how it was before. */
  readonly isSilent: boolean;
}

/** The part of a driver that a node makes use of. */
export type NodeDriver = Pick<
  Driver,
  | 'id'
  | 'closed'
  | 'leader'
  | 'isLeader'
  | 'term'
  | 'appliedIndex'
  | 'entryAt'
  | 'propose'
  | 'proposeInSession'
  | 'openSession'
  | 'closeSession'
  | 'read'
  | 'whenApplied'
  | 'changeMembership'
  | 'transferLeadership'
  | 'campaign'
  | 'report'
  | 'stop'
  | 'kill'
>;

/** A node's place among the members, as its user sees it. */
export interface Place {
  /** See KontikiNode. */
  readonly ready: Promise<void>;
  readonly cluster: number;
  readonly members: MemberCalls;
  /** Whether the cluster uses formats 4 or later. */
  readonly compares: boolean;
  readonly waitsFor: string | null;
  change(changes: readonly MemberChange[]): Promise<Configuration>;
}

/** A replica, wherever it runs. */
export interface NodeReplica extends AnswersFile {
  readonly driver: NodeDriver;
  readonly place: Place;
  /** Recovers and takes part. */
  start(): Promise<void>;
  report(): NodeReport;
  /** A leader hands over first. */
  close(): Promise<void>;
  /** Ends as a crash would. */
  kill(): Promise<void>;
}

/** What it tells the node above; all of it synchronously. */
export interface ReplicaEvents {
  leaderChanged(leader: NodeId, term: Term): void;
  joined(index: LogIndex): void;
  /** Commands that were applied, with their replies, in order. */
  applied(commands: readonly Entry[], replies: readonly unknown[]): void;
  /** The state was replaced by a snapshot. */
  restored(meta: SnapshotMeta): void;
  /** Once, at the end; null when it was told to. */
  stopped(error: KontikiError | null): void;
}

export interface ReplicaParts
  extends Omit<MembershipParts, 'id' | 'birth' | 'clusterId' | 'words' | 'finishesUpgrades'> {
  readonly store: LogStore;
  readonly driver: Pick<
    DriverOptions,
    'raft' | 'tickMs' | 'limits' | 'initialConfig' | 'createCore'
  >;
  /** Entries that are committed, before the state machine has them. */
  readonly committed?: DriverEvents['committed'];
}

/** The machine's replies are bytes already. */
const REPLIES: ReplyCodec = { encode: reply => reply as Uint8Array, decode: bytes => bytes };

export class Replica implements NodeReplica {
  readonly driver: Driver;
  readonly place: Membership;
  readonly #parts: ReplicaParts;
  readonly #machine: Machine;
  readonly #events: ReplicaEvents;
  readonly #catchUp: CatchUp;
  #hasEnded = false;

  constructor(parts: ReplicaParts, machine: Machine, events: ReplicaEvents) {
    this.#parts = parts;
    this.#machine = machine;
    this.#events = events;
    const { store, transport, clock, driver } = parts;
    const { birth = 0, clusterId } = store.identity;
    const self = { id: driver.raft.id, birth: parts.birthOf?.(driver.raft.id) ?? birth, clusterId };
    this.place = new Membership({ ...parts, ...self, words: API_WORDS, finishesUpgrades: true });
    const inner = { store, transport, clock, machine, replies: REPLIES };
    this.driver = new Driver({ ...driver, ...inner, events: this.#driverEvents() });
    this.#catchUp = new CatchUp(clock, this.driver);
  }

  async start(): Promise<void> {
    await this.driver.start();
    this.place.begin(this.driver, this.#parts.store, this.#machine);
  }

  report(): NodeReport {
    const { waitsFor, isComing } = this.place;
    const { isBehind } = this.#catchUp;
    return { ...this.driver.report(), waitsFor, isComing, isBehind, isSilent: false };
  }

  get keptAnswers(): string {
    return this.#parts.store.notes?.answers ?? '';
  }

  /** The file promises nothing to anybody, so the node goes on without it, as it does while the disk is full. */
  keepAnswers(text: string): void {
    const { store, log } = this.#parts;
    if (!this.place.compares || this.#hasEnded) return;
    const failed = (error: Error) => log('warn', `could not keep the answers: ${error.message}`);
    store.keepNote?.('answers', text).catch(failed);
  }

  async close(): Promise<void> {
    await handOver(this.driver);
    await this.driver.stop();
  }

  async kill(): Promise<void> {
    this.driver.kill();
    this.#stopped(null);
    await this.#parts.transport.close();
    await this.#parts.store.close();
  }

  #driverEvents(): DriverEvents {
    const { log, committed } = this.#parts;
    return {
      log,
      leaderChanged: (leader, term) => {
        this.place.leaderChanged(leader);
        this.#catchUp.leaderChanged(leader);
        this.#events.leaderChanged(leader, term);
      },
      joined: index => this.#events.joined(index),
      configAppended: entry => this.place.configAppended(entry),
      configApplied: entry => this.place.configApplied(entry),
      applied: (commands, results) => this.#events.applied(commands, results),
      restored: meta => {
        this.place.restored(meta, this.#machine);
        this.#events.restored(meta);
      },
      stopped: error => this.#stopped(error),
      ...(committed === undefined ? {} : { committed }),
    };
  }

  #stopped(error: KontikiError | null): void {
    this.#catchUp.end();
    this.#events.stopped(error);
    this.#hasEnded = true;
    this.place.stopped(error);
  }
}

/** The file that keeps a node's answers over a restart. */
export interface AnswersFile {
  /** As found at the start; empty when there was none. */
  readonly keptAnswers: string;
  keepAnswers(text: string): void;
}
