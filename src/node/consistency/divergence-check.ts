// Notices replicas that drift apart: an apply() that looks at the clock, at chance or at anything else
// that differs between nodes gives different answers, and one day a client reads the wrong one.
//
//     mark      every so often the leader ends a span of commands with a mark in the log
//     digest    each node says what its answers in that span amount to, through the log as well
//     answers   once two digests differ, each node lists its answers, one number each
//
// So all know the first command that was answered differently. A node that a majority of the voters
// contradicts with one voice stops; without such a majority nobody knows who is right, and all go on.
//
// Only a node's first answer to a command counts: in a replay an apply() that was fixed may answer in a new
// way. So a restart leaves a node with parts of spans. It lists those at once, for they have no digest.
// A node that catches up answers old commands for the first time, perhaps with a newer program than the
// others had. So lists are compared only between processes that ran at the same time.

import { KontikiError } from '../../base/errors.ts';
import type { LogIndex, NodeId } from '../../raft/types.ts';
import type { DriverEvents } from '../../replica/driver/driver-types.ts';
import { crc32c } from '../../wire/crc32c.ts';
import type { Statement } from '../machine/envelope.ts';
import { type Answers, pack, packHashes, unpack, unpackHashes } from './result-checksums.ts';
import { Span } from './span.ts';

/** The leader marks the end of a span at the latest here. */
export const SPAN_COMMANDS_MAX = 16 * 1024;
const SPANS_KEPT_MAX = 32;
const ANSWERS_KEPT_MAX = 5 * SPAN_COMMANDS_MAX;
/** Ticks after which a difference is told although no majority has decided it. */
const WAITS_MAX = 2;

type List = Extract<Statement, { kind: 'answers' }>;

export interface DivergenceCheckHost {
  readonly id: NodeId;
  /** The version of the state machine: answers of different versions may differ. */
  readonly version: number;
  voters(): readonly NodeId[];
  /** Puts a statement into the log; it may get lost. */
  say(note: Statement): void;
  readonly log: NonNullable<DriverEvents['log']>;
  /** The command at an index, in words for people. */
  commandAt(index: LogIndex): string;
}

export class DivergenceCheck {
  readonly #host: DivergenceCheckHost;
  #current: Span;
  /** Every answer since the last mark is in the current span. */
  #isWhole = true;
  /** Oldest first. */
  #ended: Span[] = [];
  /** Entries up to here may have been answered before: this time is a replay. */
  #liveAfter: LogIndex = 0;
  /** How far the cluster's log reached when this process began; final with its first answer. */
  #since: LogIndex = 0;
  #unmarked = 0;
  #changes = 0;
  /** Asked for once a span: with a thread of its own, the question holds up the event loop. */
  #others: NodeId[] | null = null;

  constructor(host: DivergenceCheckHost) {
    this.#host = host;
    this.#current = this.#newSpan();
  }

  /** How many commands came since the last mark. */
  get unmarked(): number {
    return this.#unmarked;
  }

  /** Grows whenever `unconfirmed()` has an answer more, or must lose one. */
  get changes(): number {
    return this.#changes;
  }

  /** The answers that some voter has still to be compared with: what a restart must not lose. */
  unconfirmed(): Answers[] {
    const others = this.#otherVoters();
    const spans = [...this.#ended, this.#current].filter(({ size }) => size > 0);
    const open = spans.filter(
      span => span.mark === 0 || !others.every(node => span.isConfirmedBy(node)),
    );
    while (isTooMuch(open)) open.shift();
    return open.map(({ answers }) => answers);
  }

  /** The node starts with a log that ends at `last`, and with what earlier processes have kept. */
  recall(last: LogIndex, kept: readonly Answers[]): void {
    // In a thread of its own the replay may have begun already.
    if (this.#changes > 0) this.restored(Infinity);
    this.beginAfter(last);
    this.joined(last);
    // A log that ends before the answers was set back, and other commands will get their indexes.
    const usable = kept.filter(({ indexes }) => indexes.at(-1)! <= last);
    if (usable.length < kept.length) this.#changes += 1;
    for (const answers of usable) this.#end(new Span(answers, true));
  }

  /** The entries up to `index` were written before this process took part. */
  joined(index: LogIndex): void {
    if (this.#current.size > 0 || this.#ended.some(span => !span.isKept)) return;
    this.#since = Math.max(this.#since, index);
    this.#current = this.#newSpan();
  }

  /** The state is rebuilt, by a replay up to `last`. */
  beginAfter(last: LogIndex): void {
    this.#liveAfter = Math.max(this.#liveAfter, last);
  }

  /** The state is that of a snapshot. If that is a leader's, this node's answers say nothing about it. */
  restored(index: LogIndex): void {
    this.#isWhole = false;
    if (index <= this.#liveAfter) return;
    if (this.#current.size + this.#ended.length > 0) this.#changes += 1;
    this.#current = this.#newSpan();
    this.#ended = [];
  }

  answered(index: LogIndex, reply: Uint8Array): void {
    this.#unmarked += 1;
    if (index <= this.#liveAfter) {
      this.#isWhole = false;
      return;
    }
    const { indexes, hashes } = this.#current.answers;
    indexes.push(index);
    hashes.push(crc32c(reply));
    this.#changes += 1;
    // No leader has marked for long, and memory is bounded.
    if (hashes.length > 2 * SPAN_COMMANDS_MAX) this.#endCurrent(0);
  }

  /** Throws NON_DETERMINISTIC_APPLY when this node is the odd one. */
  heard(index: LogIndex, note: Statement): void {
    if (note.kind === 'mark') return this.#mark(index);
    if (note.kind === 'version') return;
    const spans = [...this.#ended, this.#current].filter(s => s.answers.version === note.version);
    const marked = spans.find(({ mark }) => mark !== 0 && mark === note.mark);
    if (note.kind === 'answers') this.#hearList(index, note, listIn(note, marked), spans);
    else if (note.node !== this.#host.id) marked?.hearDigest(note.node, note.hash);
    if (index > this.#liveAfter) for (const span of this.#ended) this.#judge(span);
  }

  /** Called every second or so. Voters that say nothing must not keep a difference from being told. */
  tick(): void {
    for (const span of this.#ended) {
      if (span.dissents.length === 0) continue;
      span.waits += 1;
      this.#report(span);
    }
  }

  #newSpan(): Span {
    return new Span({ version: this.#host.version, since: this.#since, indexes: [], hashes: [] });
  }

  #mark(index: LogIndex): void {
    this.#unmarked = 0;
    this.#others = null;
    if (index > this.#liveAfter) this.#endCurrent(this.#isWhole ? index : 0);
    this.#isWhole = this.#current.size === 0;
  }

  #endCurrent(mark: LogIndex): void {
    const span = this.#current;
    this.#current = this.#newSpan();
    this.#isWhole = false;
    span.mark = mark;
    if (span.size > 0) this.#end(span);
  }

  #end(span: Span): void {
    this.#ended.push(span);
    while (isTooMuch(this.#ended)) this.#ended.shift();
    const { mark, answers } = span;
    if (mark === 0) return this.#list(span);
    span.digest = crc32c(packHashes(answers.hashes));
    const { id: node, version } = this.#host;
    this.#host.say({ kind: 'digest', node, version, mark, hash: span.digest });
  }

  #list(span: Span): void {
    if (span.list !== 'unsaid') return;
    span.list = 'said';
    const { id: node } = this.#host;
    const { mark, isKept, answers } = span;
    this.#host.say({ kind: 'answers', node, mark, isKept, ...pack(answers) });
  }

  #hearList(
    index: LogIndex,
    { node, isKept }: List,
    answers: Answers,
    spans: readonly Span[],
  ): void {
    const until = isKept ? answers.indexes.at(-1)! : index;
    for (const span of spans) {
      if (node !== this.#host.id) {
        if (span.ranBeside(answers, until)) span.hearList(node, answers);
      } else if (span.list === 'said' && span.answers.indexes[0] === answers.indexes[0]) {
        span.list = 'heard';
      }
    }
  }

  #judge(span: Span): void {
    if (!span.isDisputed) return;
    this.#list(span);
    // The others need this node's list to name the command, so it stops only once that is in the log.
    const index = span.list === 'heard' ? span.outvotedAt(this.#host.voters()) : undefined;
    if (index !== undefined) throw oddError(index, this.#host);
    this.#report(span);
  }

  /** Logs that another node answers differently. That node stops itself if a majority contradicts it. */
  #report(span: Span): void {
    const [first] = span.dissents;
    if (first === undefined || span.isReported) return;
    const { id, voters, commandAt, log } = this.#host;
    const agreeing = voters().filter(node => node === id || span.agreesAt(node, first.index));
    const isDecided = 2 * agreeing.length > voters().length;
    if (!isDecided && span.waits < WAITS_MAX) return;
    span.isReported = true;
    const text = `node ${first.node} answered ${commandAt(first.index)} differently than this one`;
    const next = isDecided
      ? 'Most others agree with this one.'
      : 'Without a majority for either nobody knows which is right. Compare their states.';
    log('error', `${text}: apply() is not deterministic. ${next}`);
  }

  #otherVoters(): NodeId[] {
    this.#others ??= this.#host.voters().filter(node => node !== this.#host.id);
    return this.#others;
  }
}

/** The release before names no indexes: its list is of all commands up to the mark. */
function listIn(note: List, marked: Span | undefined): Answers {
  const { version, indexes, hashes } = note;
  if (indexes !== undefined) return unpack({ ...note, indexes });
  return {
    version,
    since: 0,
    indexes: marked?.answers.indexes ?? [],
    hashes: unpackHashes(hashes),
  };
}

function isTooMuch(spans: readonly Span[]): boolean {
  const answers = spans.reduce((sum, { size }) => sum + size, 0);
  return spans.length > SPANS_KEPT_MAX || (spans.length > 1 && answers > ANSWERS_KEPT_MAX);
}

function oddError(index: LogIndex, { commandAt }: DivergenceCheckHost): KontikiError {
  const text = `this node answered ${commandAt(index)} differently than most others.`;
  const cause = 'apply() must depend on the state, the command and the context alone; one whose';
  const change = 'answers were changed on purpose needs a higher version.';
  const next = 'The state here can not be trusted: remove the data, and let the node join anew.';
  const whole = `${text} ${cause} ${change} ${next}`;
  return new KontikiError('NON_DETERMINISTIC_APPLY', 'unknown', whole);
}
