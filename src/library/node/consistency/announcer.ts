// Proposes this node's announcements: the version of its state machine, and the checksums for the divergence check
// (divergence-check.ts). Also checks that all members support a command's version.

import type { Clock, Timer } from '../../../core/base/clock.ts';
import { KontikiError } from '../../../core/base/errors.ts';
import type { LogIndex, NodeId } from '../../../core/raft/types.ts';
import { NO_NODE } from '../../../core/raft/types.ts';
import type { Driver } from '../../../core/replica/driver/driver.ts';
import { type DriverEvents, IGNORING_SINK } from '../../../core/replica/driver/driver-types.ts';
import type { ChecksumFile, NodeReplica } from '../../../core/replica/replica.ts';
import { contentOf, type InternalCommand, internalCommandData } from '../machine/envelope.ts';
import type { AnyStateMachine } from '../machine/state-machine.ts';
import type { TypedMachine } from '../machine/typed-machine.ts';
import {
  DivergenceCheck,
  type DivergenceCheckHost,
  WINDOW_COMMANDS_MAX,
} from './divergence-check.ts';
import { decodeChecksumFile, encodeChecksumFile } from './result-checksums.ts';
import { VersionProblems } from './version-problems.ts';

/** An announcement that may not have reached the log is proposed again after this long. */
const REPEAT_MS = 1000;
/** The minimum interval between marks, so that a leader proposes no second mark while the first is in flight. */
const MARK_MS_MIN = 100;
/** The most failed announcements that are kept for a retry; older ones are dropped. */
const RETRIES_MAX = 8;
/**
 * Above this load the checksums are not saved: windows are compared within four ticks anyway, and writing the file
 * would cost a few percent of throughput.
 */
const BUSY_COMMANDS_PER_TICK = WINDOW_COMMANDS_MAX / 4;

export interface AnnouncerParts
  extends Pick<DivergenceCheckHost, 'ignoresWording' | 'resultDiffers' | 'replayChanged'> {
  readonly id: NodeId;
  /** The version of this node's state machine. */
  readonly version: number;
  readonly clock: Clock;
  /** The interval at which the nodes compare checksums of their results. */
  readonly compareMs: number;
  readonly log: NonNullable<DriverEvents['log']>;
  warn(text: string): void;
  /** Shares the timer, so that an idle node wakes no more often. */
  onTick(): void;
  /** False while the other nodes would take this one for an independent witness, which it is not. */
  mayReport(): boolean;
}

type AnnouncerDriver = Pick<Driver, 'leader' | 'isLeader' | 'report' | 'entryAt' | 'propose'>;

type AnnouncerReplica = ChecksumFile & Pick<NodeReplica, 'versions'>;

export class Announcer {
  readonly divergenceCheck: DivergenceCheck;
  readonly versionProblems: VersionProblems;
  readonly #parts: AnnouncerParts;
  #driver: AnnouncerDriver | null = null;
  #machine: TypedMachine<AnyStateMachine> | null = null;
  #timer: Timer | null = null;
  #markedAt = 0;
  #replica: AnnouncerReplica | null = null;
  /** The divergence check's `changes` counter when the file was last written, and at the last tick. */
  #savedChanges = 0;
  #seenChanges = 0;
  #retries: InternalCommand[] = [];

  constructor(parts: AnnouncerParts) {
    this.#parts = parts;
    const versions = () => this.#driver && this.#versions(this.#driver);
    this.versionProblems = new VersionProblems({ ...parts, versions });
    this.divergenceCheck = new DivergenceCheck({
      ...parts,
      voters: () => this.#driver?.report().raft.config.voters ?? [],
      announce: note => this.#announceWithRetry(note),
      commandAt: index => this.#describe(index),
      versionsDiffer: (...difference) => this.versionProblems.answersDiffer(...difference),
    });
  }

  /** Called once the driver has started. */
  begin(
    driver: AnnouncerDriver,
    machine: TypedMachine<AnyStateMachine>,
    replica: AnnouncerReplica,
  ): void {
    this.#replica = replica;
    this.#driver = driver;
    this.#machine = machine;
    this.#markedAt = this.#parts.clock.now();
    this.divergenceCheck.load(
      driver.report().raft.last.index,
      decodeChecksumFile(replica.keptAnswers),
    );
    this.#scheduleTick();
  }

  /** True while an instance is in no cluster. */
  get lacksVersions(): boolean {
    return this.#replica?.versions?.() === null;
  }

  /** Throws VERSION_AHEAD if a member does not support this command version, because it would stop at the command. */
  checkVersion(version: number): void {
    if (version === 1 || this.#driver === null) return;
    const versions = this.#versions(this.#driver);
    if (versions === null)
      throw aheadError(
        version,
        'this instance is not in a cluster now. Use a session, which waits for one.',
      );
    const behind = [...versions].filter(([, known]) => known < version).map(([id]) => id);
    if (behind.length === 0) return;
    throw aheadError(
      version,
      `node ${behind.join(', ')} has not announced that version. Try again after the upgrade.`,
    );
  }

  /** Announces this node's version if necessary, since there may be a leader now. */
  leaderChanged(): void {
    this.#announceVersion();
  }

  /** Called after commands were applied. Under heavy load, ends the current window early. */
  applied(): void {
    if (this.divergenceCheck.unmarked >= WINDOW_COMMANDS_MAX) this.#mark();
  }

  /** Saves the checksums that have not been compared yet, if they have changed. */
  saveChecksums(): void {
    if (this.#driver === null || this.#savedChanges === this.divergenceCheck.changes) return;
    this.#savedChanges = this.divergenceCheck.changes;
    this.#replica?.keepAnswers(encodeChecksumFile(this.divergenceCheck.unconfirmed()));
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = null;
    this.#driver = null;
  }

  #versions(driver: AnnouncerDriver): ReadonlyMap<NodeId, number> | null {
    if (this.#replica?.versions !== undefined) return this.#replica.versions();
    const { voters, outgoing, learners } = driver.report().raft.config;
    return new Map(
      [...voters, ...outgoing, ...learners].map(id => [id, this.#machine!.tables.versionAt(id)]),
    );
  }

  #scheduleTick(): void {
    const { clock, compareMs } = this.#parts;
    this.#timer = clock.after(Math.min(compareMs, REPEAT_MS), () => {
      this.#scheduleTick();
      this.#announceVersion();
      if (clock.now() - this.#markedAt >= compareMs && this.divergenceCheck.unmarked > 0)
        this.#mark();
      this.#tickDivergenceCheck();
      this.#parts.onTick();
    });
  }

  #tickDivergenceCheck(): void {
    const { divergenceCheck } = this;
    divergenceCheck.tick();
    for (const note of this.#retries.splice(0)) this.#announceWithRetry(note);
    if (divergenceCheck.changes - this.#seenChanges < BUSY_COMMANDS_PER_TICK) this.saveChecksums();
    this.#seenChanges = divergenceCheck.changes;
  }

  /** Proposes an announcement, and retries at the next tick if it fails. A duplicate does no harm. */
  #announceWithRetry(note: InternalCommand): void {
    const failed = () => {
      this.#retries = [...this.#retries, note].slice(-RETRIES_MAX);
    };
    if (!this.#parts.mayReport()) return failed();
    this.#driver?.propose(internalCommandData(note), { ...IGNORING_SINK, failed });
  }

  #announceVersion(): void {
    if (this.#replica?.versions !== undefined) return;
    const { id: node, version } = this.#parts;
    if (this.#driver === null || this.#driver.leader === NO_NODE) return;
    if (this.#machine!.tables.versionAt(node) !== version)
      this.#announce({ kind: 'version', node, version });
  }

  #mark(): void {
    const now = this.#parts.clock.now();
    if (this.#driver?.isLeader !== true || now - this.#markedAt < MARK_MS_MIN) return;
    this.#markedAt = now;
    this.#announce({ kind: 'mark' });
  }

  #announce(note: InternalCommand): void {
    this.#driver?.propose(internalCommandData(note), IGNORING_SINK);
  }

  #describe(index: LogIndex): string {
    const entry = this.#driver?.entryAt(index);
    const content = entry === undefined ? null : contentOf(entry.data);
    if (content === null || content.note !== null) return `the command at index ${index}`;
    return `the command at index ${index}, ${this.#machine!.describe(content.command)},`;
  }
}

function aheadError(version: number, why: string): KontikiError {
  const text = `the command needs version ${version} of the state machine on all members, and ${why}`;
  return new KontikiError('VERSION_AHEAD', 'not-applied', text);
}
