// Detects replicas that diverge. An apply() that depends on the clock, on randomness or on anything else that differs
// between nodes returns different results, and eventually a client reads a wrong one. The check uses three kinds of log
// entries:
//
//     mark      the leader periodically ends a window of commands
//     digest    each node reports one checksum over all its results in that window
//     answers   if two digests differ, each node lists one checksum per result
//
// Every node then knows the first command whose results differ. A node stops if a majority of the voters agree with
// each other and disagree with it. Without such a majority the correct result is unknown, and all nodes continue.
//
// Only the first time that a node applies a command counts, because a fixed apply() may return a new result in a
// replay. A restart therefore leaves partial windows, which have no digest and are listed at once. A node that catches
// up applies old commands for the first time, perhaps with newer code than the others had. So lists are compared only
// between processes that ran at the same time.

import { KontikiError } from '../../base/errors.ts';
import type { LogIndex, NodeId } from '../../raft/types.ts';
import type { DriverEvents } from '../../replica/driver/driver-types.ts';
import { crc32c } from '../../wire/crc32c.ts';
import type { Statement } from '../machine/envelope.ts';
import { type Answers, pack, packHashes, unpack, unpackHashes } from './result-checksums.ts';
import { Span } from './span.ts';

/** The leader ends a window early once it has this many commands. */
export const SPAN_COMMANDS_MAX = 16 * 1024;
const SPANS_KEPT_MAX = 32;
const ANSWERS_KEPT_MAX = 5 * SPAN_COMMANDS_MAX;
/** The number of ticks after which a difference is logged even though no majority has decided it. */
const WAITS_MAX = 2;

type List = Extract<Statement, { kind: 'answers' }>;

export interface DivergenceCheckHost {
  readonly id: NodeId;
  /** The version of the state machine. Results of different versions may differ. */
  readonly version: number;
  voters(): readonly NodeId[];
  /** Proposes an announcement, which may get lost. */
  say(note: Statement): void;
  readonly log: NonNullable<DriverEvents['log']>;
  /** Describes the command at an index, for a log message. */
  commandAt(index: LogIndex): string;
}

export class DivergenceCheck {
  readonly #host: DivergenceCheckHost;
  #current: Span;
  /** Whether the current window has the checksum of every result since the last mark. */
  #isWhole = true;
  /** The closed windows, oldest first. */
  #ended: Span[] = [];
  /** Entries up to this index may have been applied before, so they are being replayed and are not compared. */
  #liveAfter: LogIndex = 0;
  /** The last index of the cluster's log when this process started. Fixed once the first result is recorded. */
  #since: LogIndex = 0;
  #unmarked = 0;
  #changes = 0;
  /** The other voters, cached per window: with the `thread` option, fetching them blocks the event loop. */
  #others: NodeId[] | null = null;

  constructor(host: DivergenceCheckHost) {
    this.#host = host;
    this.#current = this.#newSpan();
  }

  /** The number of commands applied since the last mark. */
  get unmarked(): number {
    return this.#unmarked;
  }

  /** A counter that grows whenever `unconfirmed()` gains a checksum or must drop one. */
  get changes(): number {
    return this.#changes;
  }

  /** The checksums that some voter has not confirmed yet. They must survive a restart. */
  unconfirmed(): Answers[] {
    const others = this.#otherVoters();
    const spans = [...this.#ended, this.#current].filter(({ size }) => size > 0);
    const open = spans.filter(
      span => span.mark === 0 || !others.every(node => span.isConfirmedBy(node)),
    );
    while (isTooMuch(open)) open.shift();
    return open.map(({ answers }) => answers);
  }

  /** Initializes the check at startup, from the log's last index and the checksums that earlier processes saved. */
  recall(last: LogIndex, kept: readonly Answers[]): void {
    // With the `thread` option, the replay may have begun already.
    if (this.#changes > 0) this.restored(Infinity);
    this.beginAfter(last);
    this.joined(last);
    // If the log ends before the saved checksums, it was rolled back, and other commands will get those indexes.
    const usable = kept.filter(({ indexes }) => indexes.at(-1)! <= last);
    if (usable.length < kept.length) this.#changes += 1;
    for (const answers of usable) this.#end(new Span(answers, true));
  }

  /** Records that the entries up to `index` were written before this process joined the cluster. */
  joined(index: LogIndex): void {
    if (this.#current.size > 0 || this.#ended.some(span => !span.isKept)) return;
    this.#since = Math.max(this.#since, index);
    this.#current = this.#newSpan();
  }

  /** Records that the state is being rebuilt by replaying the entries up to `last`. */
  beginAfter(last: LogIndex): void {
    this.#liveAfter = Math.max(this.#liveAfter, last);
  }

  /**
   * Called after a snapshot was restored. A leader's snapshot replaces this node's state, so the checksums are dropped.
   */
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
    // Bounds memory use when no leader has proposed a mark for a long time.
    if (hashes.length > 2 * SPAN_COMMANDS_MAX) this.#endCurrent(0);
  }

  /** Applies an announcement from the log. Throws NON_DETERMINISTIC_APPLY if a majority contradicts this node. */
  heard(index: LogIndex, note: Statement): void {
    if (note.kind === 'mark') return this.#mark(index);
    if (note.kind === 'version') return;
    const spans = [...this.#ended, this.#current].filter(s => s.answers.version === note.version);
    const marked = spans.find(({ mark }) => mark !== 0 && mark === note.mark);
    if (note.kind === 'answers') this.#hearList(index, note, listIn(note, marked), spans);
    else if (note.node !== this.#host.id) marked?.hearDigest(note.node, note.hash);
    if (index > this.#liveAfter) for (const span of this.#ended) this.#judge(span);
  }

  /** Called about once a second, so that a difference is logged even if some voters never report. */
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
    // The other nodes need this node's list to identify the command, so stop only once the list is in the log.
    const index = span.list === 'heard' ? span.outvotedAt(this.#host.voters()) : undefined;
    if (index !== undefined) throw oddError(index, this.#host);
    this.#report(span);
  }

  /** Logs that another node's result differs. That node stops itself if a majority contradicts it. */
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

/** Decodes a list of checksums. Older releases send no indexes; their list covers all commands of the marked window. */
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
