// Writes this node's notes into the log and reads the other nodes': which versions the state machines of the members
// have, and whether all answer alike (divergence-check.ts).

import type { Clock, Timer } from '../../base/clock.ts';
import { KontikiError } from '../../base/errors.ts';
import type { LogIndex, NodeId } from '../../raft/types.ts';
import { NO_NODE } from '../../raft/types.ts';
import type { Driver } from '../../replica/driver/driver.ts';
import { type DriverEvents, NOBODY } from '../../replica/driver/driver-types.ts';
import type { AnswersFile, NodeReplica } from '../../replica/replica.ts';
import { contentOf, type Note, noteData } from '../machine/envelope.ts';
import type { AnyStateMachine } from '../machine/state-machine.ts';
import type { TypedMachine } from '../machine/typed-machine.ts';
import { DivergenceCheck, SPAN_COMMANDS_MAX } from './divergence-check.ts';
import { keptAnswers, keptText } from './result-checksums.ts';

/** A note that may not have reached the log is proposed again after this long. */
const REPEAT_MS = 1000;
/** The least time between two marks, so that a leader proposes no second mark while one is on its way. */
const MARK_MS_MIN = 100;
/** Statements of the audit that wait for another try; older ones are dropped. */
const UNSAID_MAX = 8;
/** From this load on spans are compared within four ticks, and the file would cost some percent of the rate. */
const BUSY_COMMANDS_A_TICK = SPAN_COMMANDS_MAX / 4;

export interface AnnouncerParts {
  readonly id: NodeId;
  /** The version of this node's state machine. */
  readonly version: number;
  readonly clock: Clock;
  /** How often the nodes compare their answers. */
  readonly compareMs: number;
  readonly log: NonNullable<DriverEvents['log']>;
}

type HeraldDriver = Pick<Driver, 'leader' | 'isLeader' | 'report' | 'entryAt' | 'propose'>;

type HeraldReplica = AnswersFile & Pick<NodeReplica, 'versions'>;

export class Announcer {
  readonly audit: DivergenceCheck;
  readonly #parts: AnnouncerParts;
  #driver: HeraldDriver | null = null;
  #machine: TypedMachine<AnyStateMachine> | null = null;
  #timer: Timer | null = null;
  #markedAt = 0;
  #replica: HeraldReplica | null = null;
  /** The audit's count of changes when the file was written, and at the last tick. */
  #keptChanges = 0;
  #seenChanges = 0;
  #unsaid: Note[] = [];

  constructor(parts: AnnouncerParts) {
    this.#parts = parts;
    this.audit = new DivergenceCheck({
      ...parts,
      voters: () => this.#driver?.report().raft.config.voters ?? [],
      say: note => this.#insist(note),
      commandAt: index => this.#describe(index),
    });
  }

  /** The driver runs. */
  begin(
    driver: HeraldDriver,
    machine: TypedMachine<AnyStateMachine>,
    replica: HeraldReplica,
  ): void {
    this.#replica = replica;
    this.#driver = driver;
    this.#machine = machine;
    this.#markedAt = this.#parts.clock.now();
    this.audit.recall(driver.report().raft.last.index, keptAnswers(replica.keptAnswers));
    this.#wait();
  }

  /** True while an instance is in no cluster. */
  get lacksVersions(): boolean {
    return this.#replica?.versions?.() === null;
  }

  /** Throws VERSION_AHEAD while a member does not know such commands: it would stop at this one. */
  checkVersion(version: number): void {
    if (version === 1 || this.#driver === null) return;
    const versions = this.#versions(this.#driver);
    if (versions === null)
      throw aheadError(
        version,
        'this instance is in no cluster now. Use a session, which waits for one.',
      );
    const behind = [...versions].filter(([, known]) => known < version).map(([id]) => id);
    if (behind.length === 0) return;
    const next = `${behind.join(', ')} has not said that it has it. Try again after the update.`;
    throw aheadError(version, `node ${next}`);
  }

  /** There may be a leader now who takes what this node has to say. */
  leaderChanged(): void {
    this.#introduce();
  }

  /** Under heavy load a span ends before its time. */
  applied(): void {
    if (this.audit.unmarked >= SPAN_COMMANDS_MAX) this.#mark();
  }

  /** Writes the answers that are still to be compared, if there are new ones. */
  keep(): void {
    if (this.#driver === null || this.#keptChanges === this.audit.changes) return;
    this.#keptChanges = this.audit.changes;
    this.#replica?.keepAnswers(keptText(this.audit.unconfirmed()));
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = null;
    this.#driver = null;
  }

  #versions(driver: HeraldDriver): ReadonlyMap<NodeId, number> | null {
    if (this.#replica?.versions !== undefined) return this.#replica.versions();
    const { voters, outgoing, learners } = driver.report().raft.config;
    return new Map(
      [...voters, ...outgoing, ...learners].map(id => [id, this.#machine!.versionAt(id)]),
    );
  }

  #wait(): void {
    const { clock, compareMs } = this.#parts;
    this.#timer = clock.after(Math.min(compareMs, REPEAT_MS), () => {
      this.#wait();
      this.#introduce();
      if (clock.now() - this.#markedAt >= compareMs && this.audit.unmarked > 0) this.#mark();
      this.#tendAudit();
    });
  }

  #tendAudit(): void {
    const { audit } = this;
    audit.tick();
    for (const note of this.#unsaid.splice(0)) this.#insist(note);
    if (audit.changes - this.#seenChanges < BUSY_COMMANDS_A_TICK) this.keep();
    this.#seenChanges = audit.changes;
  }

  /** Proposes the note again at the next tick if it may be lost; a duplicate does no harm. */
  #insist(note: Note): void {
    const failed = () => {
      this.#unsaid = [...this.#unsaid, note].slice(-UNSAID_MAX);
    };
    this.#driver?.propose(noteData(note), { ...NOBODY, failed });
  }

  #introduce(): void {
    if (this.#replica?.versions !== undefined) return;
    const { id: node, version } = this.#parts;
    if (this.#driver === null || this.#driver.leader === NO_NODE) return;
    if (this.#machine!.versionAt(node) !== version) this.#say({ kind: 'version', node, version });
  }

  #mark(): void {
    const now = this.#parts.clock.now();
    if (this.#driver?.isLeader !== true || now - this.#markedAt < MARK_MS_MIN) return;
    this.#markedAt = now;
    this.#say({ kind: 'mark' });
  }

  #say(note: Note): void {
    this.#driver?.propose(noteData(note), NOBODY);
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
