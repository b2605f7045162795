// Detects replicas that diverge. An apply() that depends on the clock, on randomness or on anything else that differs
// between nodes returns different results, and eventually a client reads a wrong one. The check uses three kinds of log
// entries:
//
//     mark      the leader periodically ends a window of commands
//     digest    each node reports one checksum over all its results in that window
//     answers   if two digests differ, each node lists one checksum per result
//
// Every node then knows the first command whose results differ. A node is outvoted if a majority of the voters agree with
// each other and disagree with it. Without such a majority the correct result is unknown, and all nodes continue.
//
// Only the first time that a node applies a command counts, because a fixed apply() may return a new result in a
// replay. A restart therefore leaves partial windows, which have no digest and are listed at once. A node that catches
// up applies old commands for the first time, perhaps with newer code than the others had. So lists are compared only
// between processes that ran at the same time. A difference between two versions of the state machine is only reported.

import { KontikiError } from '../../../../core/base/errors.ts';
import type { DriverEvents } from '../../../../core/engine/driver/driver-types.ts';
import type { LogIndex, NodeId } from '../../../../core/engine/raft/types.ts';
import { crc32c } from '../../../../core/engine/wire/crc32c.ts';
import type { Announcement } from '../../formats/envelope.ts';
import { withoutWording } from '../../formats/reply.ts';
import { ChecksumWindow } from './checksum-window.ts';
import { ReplayCheck } from './replay-check.ts';
import type { Scheme } from './result-checksums.ts';
import {
  digestOf,
  firstDifference,
  pack,
  type ResultChecksums,
  schemeOf,
  unpack,
  unpackHashes,
} from './result-checksums.ts';

/** The leader ends a window early once it has this many commands. */
export const WINDOW_COMMANDS_MAX = 16 * 1024;
const WINDOWS_KEPT_MAX = 32;
const CHECKSUMS_KEPT_MAX = 5 * WINDOW_COMMANDS_MAX;
/** The number of ticks after which a difference is logged even though no majority has decided it. */
const UNDECIDED_TICKS_MAX = 2;

const REJOIN_ADVICE =
  'Correct the program. If this node has a data directory, move that away, and let the node rejoin the cluster.';

type ChecksumList = Extract<Announcement, { kind: 'answers' }>;

export interface DivergenceCheckHost {
  readonly id: NodeId;
  /** The version of the state machine. Results of different versions may differ. */
  readonly version: number;
  voters(): readonly NodeId[];
  /** Proposes an announcement, which may get lost. */
  announce(announcement: Announcement): void;
  readonly log: NonNullable<DriverEvents['log']>;
  /** Describes the command at an index, for a log message. */
  commandAt(index: LogIndex): string;
  /** Called if a node with another version has a different result. `what` describes the commands. */
  versionsDiffer?(node: NodeId, version: number, what: () => string): void;
  /** The checksum of a result, which ignores the order of its fields and the wording of a refusal. */
  hashOf(reply: Uint8Array): number;
  /** Reports that these nodes have another result. An outvoted node stops at once unless this returns true. */
  resultDiffers?(index: LogIndex, others: readonly NodeId[]): boolean;
  replayChanged?(what: string): void;
  /** Whether the nodes end a difference by themselves, so that only its first command is worth a line in the log. */
  isRepaired?(): boolean;
}

export class DivergenceCheck {
  readonly replay: ReplayCheck;
  readonly #host: DivergenceCheckHost;
  #current: ChecksumWindow;
  /** Whether the current window has the checksum of every result since the last mark. */
  #isComplete = true;
  /** The closed windows, oldest first. */
  #ended: ChecksumWindow[] = [];
  /** Entries up to this index may have been applied before, so they are being replayed and are not compared. */
  #liveAfter: LogIndex = 0;
  /** The last index of the cluster's log when this process started. Fixed once the first result is recorded. */
  #since: LogIndex = 0;
  #unmarked = 0;
  #changes = 0;
  #hasLogged = false;
  /** The other voters, cached per window: with the `thread` option, fetching them blocks the event loop. */
  #others: NodeId[] | null = null;

  constructor(host: DivergenceCheckHost) {
    this.#host = host;
    this.replay = new ReplayCheck(host.version, what => host.replayChanged?.(what));
    this.#current = this.#newWindow();
  }

  /** The number of commands applied since the last mark. */
  get unmarked(): number {
    return this.#unmarked;
  }

  /** A counter that grows whenever `unconfirmed()` gains a checksum or must drop one. */
  get changes(): number {
    return this.#changes;
  }

  /** Whether the entry was written before this process joined, or is being applied again. */
  isPast(index: LogIndex): boolean {
    return index <= Math.max(this.#liveAfter, this.#since);
  }

  /** The checksums that some voter has not confirmed yet. They must survive a restart. */
  unconfirmed(): ResultChecksums[] {
    const others = this.#otherVoters();
    const windows = [...this.#ended, this.#current].filter(({ size }) => size > 0);
    const open = windows.filter(
      window => window.mark === 0 || !others.every(node => window.isConfirmedBy(node)),
    );
    while (exceedsLimits(open)) open.shift();
    return open.map(({ answers }) => answers);
  }

  /** Initializes the check at startup, from the log's last index and the checksums that earlier processes saved. */
  load(last: LogIndex, kept: readonly ResultChecksums[]): void {
    // With the `thread` option, the replay may have begun already.
    if (this.#changes > 0) this.restored(Infinity);
    this.replayingUpTo(last);
    this.joined(last);
    // If the log ends before the saved checksums, it was rolled back, and other commands will get those indexes.
    const usable = kept.filter(({ indexes }) => indexes.at(-1)! <= last);
    if (usable.length < kept.length) this.#changes += 1;
    this.replay.load(last, usable);
    for (const answers of usable) this.#end(new ChecksumWindow(answers, true));
  }

  /** Records that the entries up to `index` were written before this process joined the cluster. */
  joined(index: LogIndex): void {
    if (this.#current.size > 0 || this.#ended.some(window => !window.isKept)) return;
    this.#since = Math.max(this.#since, index);
    this.#current = this.#newWindow();
  }

  /** Records that the state is being rebuilt by replaying the entries up to `last`. */
  replayingUpTo(last: LogIndex): void {
    this.#liveAfter = Math.max(this.#liveAfter, last);
  }

  /** Records that the entries up to `end` come from the journal, whose commands other processes have answered. */
  replayingJournal(end: LogIndex): void {
    this.replayingUpTo(end);
    this.replay.readJournal(end);
  }

  /**
   * Called after a snapshot was restored. A leader's snapshot replaces this node's state, so the checksums are dropped.
   */
  restored(index: LogIndex): void {
    this.#isComplete = false;
    this.replay.restored(index);
    if (index <= this.#liveAfter) return;
    if (this.#current.size + this.#ended.length > 0) this.#changes += 1;
    this.#current = this.#newWindow();
    this.#ended = [];
  }

  recordResult(index: LogIndex, reply: Uint8Array): void {
    this.#unmarked += 1;
    if (index <= this.#liveAfter) {
      this.#isComplete = false;
      this.replay.record(index, crc32c(withoutWording(reply)), this.#host.hashOf(reply));
      return;
    }
    this.replay.skip();
    if (this.#current.size === 0) this.#current = this.#newWindow();
    const { indexes, hashes } = this.#current.answers;
    indexes.push(index);
    hashes.push(this.#host.hashOf(reply));
    this.#changes += 1;
    // Bounds memory use when no leader has proposed a mark for a long time.
    if (hashes.length > 2 * WINDOW_COMMANDS_MAX) this.#endCurrent(0);
  }

  /** apply() has crashed, and the state will be rebuilt. */
  recordCrash(index: LogIndex, reply: Uint8Array): void {
    this.replay.crashed(index);
    this.recordResult(index, reply);
    this.replayingUpTo(index);
  }

  /** Applies an announcement from the log. May throw NON_DETERMINISTIC_APPLY if this node is outvoted. */
  applyAnnouncement(index: LogIndex, announcement: Announcement): void {
    if (announcement.kind === 'mark') return this.#mark(index);
    if (announcement.kind === 'version') return;
    if (index > this.#liveAfter) this.#compareAcrossVersions(announcement);
    else if (announcement.node === this.#host.id || this.replay.isOfJournal) {
      if (announcement.kind === 'digest') this.replay.compareDigest(announcement);
      else this.replay.compareList(decodeList(announcement, undefined));
    }
    const windows = this.#windowsLike(announcement);
    const marked = windows.find(({ mark }) => mark !== 0 && mark === announcement.mark);
    if (announcement.kind === 'answers')
      this.#applyList(index, announcement, decodeList(announcement, marked), windows);
    else if (announcement.node !== this.#host.id)
      marked?.compareDigest(announcement.node, announcement.hash);
    if (index > this.#liveAfter) for (const window of this.#ended) this.#resolveDispute(window);
  }

  /** Called about once a second, so that a difference is logged even if some voters never report. */
  tick(): void {
    for (const window of this.#ended) {
      if (window.mismatches.length === 0) continue;
      window.undecidedTicks += 1;
      this.#report(window);
    }
  }

  #compareAcrossVersions(report: Extract<Announcement, { kind: 'digest' | 'answers' }>): void {
    const { id, version, commandAt, versionsDiffer } = this.#host;
    if (report.version === version || report.node === id) return;
    const own = this.#windowsLike({ ...report, version });
    const marked = own.find(({ mark }) => mark !== 0 && mark === report.mark);
    const differ = (what: () => string) => versionsDiffer?.(report.node, report.version, what);
    if (report.kind === 'answers') {
      const list = decodeList(report, marked);
      for (const { answers } of own) {
        const index = firstDifference(answers, list);
        if (index !== undefined) differ(() => commandAt(index));
      }
    } else if (marked !== undefined && marked.digest !== report.hash) {
      const { indexes } = marked.answers;
      differ(() => `a command between the indexes ${indexes[0]} and ${indexes.at(-1)}`);
    }
  }

  #windowsLike({
    version,
    ignoresWording,
    ignoresOrder,
  }: Scheme & { readonly version: number }): ChecksumWindow[] {
    return [...this.#ended, this.#current].filter(
      ({ answers }) =>
        answers.version === version &&
        answers.ignoresWording === ignoresWording &&
        answers.ignoresOrder === ignoresOrder,
    );
  }

  #newWindow(): ChecksumWindow {
    return new ChecksumWindow({
      ignoresWording: true,
      ignoresOrder: true,
      version: this.#host.version,
      since: this.#since,
      indexes: [],
      hashes: [],
    });
  }

  #mark(index: LogIndex): void {
    this.replay.mark(index);
    this.#unmarked = 0;
    this.#others = null;
    if (index > this.#liveAfter) this.#endCurrent(this.#isComplete ? index : 0);
    this.#isComplete = this.#current.size === 0;
  }

  #endCurrent(mark: LogIndex): void {
    const window = this.#current;
    this.#current = this.#newWindow();
    this.#isComplete = false;
    window.mark = mark;
    if (window.size > 0) this.#end(window);
  }

  #end(window: ChecksumWindow): void {
    this.#ended.push(window);
    while (exceedsLimits(this.#ended)) this.#ended.shift();
    const { mark, answers } = window;
    if (mark === 0) return this.#announceList(window);
    window.digest = digestOf(answers);
    const { id: node, version } = this.#host;
    this.#host.announce({
      kind: 'digest',
      node,
      version,
      mark,
      hash: window.digest,
      ...schemeOf(answers),
    });
  }

  #announceList(window: ChecksumWindow): void {
    if (window.list !== 'unsaid') return;
    window.list = 'said';
    const { id: node } = this.#host;
    const { mark, isKept, answers } = window;
    this.#host.announce({ kind: 'answers', node, mark, isKept, ...pack(answers) });
  }

  #applyList(
    index: LogIndex,
    { node, isKept }: ChecksumList,
    answers: ResultChecksums,
    windows: readonly ChecksumWindow[],
  ): void {
    const until = isKept ? answers.indexes.at(-1)! : index;
    for (const window of windows) {
      if (node !== this.#host.id) {
        if (window.ranConcurrently(answers, until)) window.compareList(node, answers);
      } else if (window.list === 'said' && window.answers.indexes[0] === answers.indexes[0]) {
        window.list = 'heard';
      }
    }
  }

  #resolveDispute(window: ChecksumWindow): void {
    if (!window.isDisputed || window.isOutvoted) return;
    this.#announceList(window);
    // The other nodes need this node's list to identify the command, so stop only once the list is in the log.
    const majority = window.list === 'heard' ? window.outvotedBy(this.#host.voters()) : undefined;
    if (majority === undefined) return this.#report(window);
    const { index } = majority[0]!;
    window.isOutvoted = window.isReported = true;
    if (
      !this.#host.resultDiffers?.(
        index,
        majority.map(({ node }) => node),
      )
    )
      throw this.outvotedError(index);
  }

  outvotedError(index: LogIndex, advice = REJOIN_ADVICE): KontikiError {
    return divergedError(index, this.#host, advice);
  }

  /** Logs that another node's result differs. That node reports it itself if a majority contradicts it. */
  #report(window: ChecksumWindow): void {
    const [first] = window.mismatches;
    if (first === undefined || window.isReported) return;
    const { id, voters, commandAt, log } = this.#host;
    const agreeing = voters().filter(node => node === id || window.agreesAt(node, first.index));
    const isDecided = 2 * agreeing.length > voters().length;
    if (!isDecided && window.undecidedTicks < UNDECIDED_TICKS_MAX) return;
    window.isReported = true;
    if (!isDecided) this.#host.resultDiffers?.(first.index, [first.node]);
    if (this.#host.isRepaired?.()) {
      if (!this.#hasLogged)
        log(
          'warn',
          `node ${first.node} has another result for ${commandAt(first.index)} than this node. The command has changed, or is not deterministic.`,
        );
      this.#hasLogged = true;
      return;
    }
    const advice = isDecided
      ? 'A majority agrees with this node.'
      : 'Neither result has a majority, so the correct one is unknown. Compare the states of the nodes.';
    log(
      'error',
      `node ${first.node} answered ${commandAt(first.index)} differently than this node: apply() is not deterministic. ${advice}`,
    );
  }

  #otherVoters(): NodeId[] {
    this.#others ??= this.#host.voters().filter(node => node !== this.#host.id);
    return this.#others;
  }
}

/** Decodes a list of checksums. Older releases send no indexes; their list covers all commands of the marked window. */
function decodeList(
  announcement: ChecksumList,
  marked: ChecksumWindow | undefined,
): ResultChecksums {
  const { version, indexes, hashes } = announcement;
  if (indexes !== undefined) return unpack({ ...announcement, indexes });
  return {
    version,
    since: 0,
    indexes: marked?.answers.indexes ?? [],
    hashes: unpackHashes(hashes),
  };
}

function exceedsLimits(windows: readonly ChecksumWindow[]): boolean {
  const answers = windows.reduce((sum, { size }) => sum + size, 0);
  return windows.length > WINDOWS_KEPT_MAX || (windows.length > 1 && answers > CHECKSUMS_KEPT_MAX);
}

function divergedError(
  index: LogIndex,
  { commandAt }: DivergenceCheckHost,
  advice: string,
): KontikiError {
  const text =
    `this node answered ${commandAt(index)} differently than most others. ` +
    'apply() must depend only on the state, the command and the context. To change its results on purpose, add a new command. ' +
    advice;
  return new KontikiError('NON_DETERMINISTIC_APPLY', 'unknown', text);
}
