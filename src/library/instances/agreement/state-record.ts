// The replicated table of rounds, and what the rounds have found about the local state. Both are part of each snapshot
// and checkpoint. So a copy of an outvoted state is outvoted too, and a state that reports in no round, such as that of
// a standby, still finds out whether it differs.

import type { Clock } from '../../../core/base/clock.ts';
import { KontikiError } from '../../../core/base/errors.ts';
import { jsonCodec } from '../../../core/base/json-codec.ts';
import type { LogIndex } from '../../../core/engine/raft/types.ts';
import { tookEffect } from '../../node/formats/reply.ts';
import { mix } from '../../node/interfaces/state-scanner.ts';
import type { AgreementRecord } from '../../node/tables/node-tables.ts';
import type { KeptState } from '../state/kept-state.ts';
import type { Decision } from './decision.ts';
import { differenceFrom } from './decision.ts';
import type { Fingerprint, Tally } from './fingerprint.ts';
import { fingerprintOf } from './fingerprint.ts';
import type { AgreementCommand, AgreementTable } from './table.ts';
import { addLoss, applyAgreement, emptyTable } from './table.ts';

/** The finding that a state must be replaced. */
export interface Outvoted {
  readonly round: LogIndex;
  readonly what: string;
  /**
   * Whether the kept state was itself outvoted earlier. The local state may then be the only one with some acknowledged
   * command.
   */
  readonly mayBeRight: boolean;
}

/** The record as snapshots store it. The property names are a stored format. */
interface Stored {
  readonly table: AgreementTable;
  /** The tallies of the commands before the last round (`older`), and since that round (`recent`). */
  older: Tally;
  recent: Tally;
  print: Fingerprint | null;
  /** The last round that has kept this state. */
  keptAt: LogIndex;
  outvoted: Outvoted | null;
}

interface RecordHost extends Pick<AgreementRecord, 'beforeRestore'> {
  readonly clock: Pick<Clock, 'now'>;
  readonly machine: KeptState;
  /**
   * Whether a round scans the state. False while a whole journal is replayed, to avoid one scan for each round in it.
   */
  scans(): boolean;
  /** Called when the record has changed, in the middle of applying entries. */
  changed(): void;
  /** @param wasRead Whether callers have read the state that was replaced. */
  restored(index: LogIndex, wasRead: boolean): void;
}

const NO_TABLE = emptyTable();
/**
 * The number of recent checksums that are kept. It is twice the entries of a full journal record, because the outcomes
 * in the journal lag behind their commands by less than that.
 */
const CHECKSUMS_KEPT = 8192;

export class StateRecord implements AgreementRecord {
  /** The accepted commands that this state lacks, because the program has no such type. */
  missed: { readonly indexes: LogIndex[]; readonly error: KontikiError } | null = null;
  scanMs = 0;
  readonly #host: RecordHost;
  /** Null before cluster format 9. */
  #stored: Stored | null = null;
  /** The recent values of the checksum of results, with the index of each, in ascending order. */
  #history: { readonly indexes: LogIndex[]; readonly results: number[] } = {
    indexes: [],
    results: [],
  };
  /**
   * The last command whose effect callers may have read, and the last index whose loss is reported. Neither is stored.
   */
  #reads = { upTo: 0, reportedUpTo: 0 };

  constructor(host: RecordHost) {
    this.#host = host;
  }

  get table(): Readonly<AgreementTable> {
    return this.#stored?.table ?? NO_TABLE;
  }

  get isStarted(): boolean {
    return this.#stored !== null;
  }

  /** The fingerprint at the last round. */
  get print(): Fingerprint | null {
    return this.#stored?.print ?? null;
  }

  get keptAt(): LogIndex {
    return this.#stored?.keptAt ?? 0;
  }

  get outvoted(): Outvoted | null {
    return this.#stored?.outvoted ?? null;
  }

  get wrongAt(): LogIndex {
    return this.missed?.indexes.at(-1) ?? this.outvoted?.round ?? 0;
  }

  /**
   * Whether callers may have seen effects that no round has kept. This is false for a state that lacks a command,
   * because such a state is only out of date.
   */
  get wasRead(): boolean {
    const { upTo, reportedUpTo } = this.#reads;
    return this.missed === null && upTo > Math.max(this.keptAt, reportedUpTo);
  }

  recordRead(): void {
    const { lastCommandIndex, tables, state } = this.#host.machine;
    if (state.description.isAbsent) return;
    this.#reads.upTo = Math.max(lastCommandIndex, tables.lastChangeIndex ?? 0);
  }

  recordReported(index: LogIndex): void {
    this.#reads.reportedUpTo = index;
  }

  forgetReads(): void {
    this.#reads = { upTo: 0, reportedUpTo: 0 };
  }

  presentPrint(scans: boolean): Fingerprint {
    const tally = this.#stored ? sum(this.#stored.older, this.#stored.recent, 1) : noTally();
    return fingerprintOf(this.#host.machine, tally, scans);
  }

  beforeRestore(index: LogIndex, mayReplay: boolean): Promise<void> | null {
    return this.#host.beforeRestore(index, mayReplay);
  }

  beginCluster(): void {
    this.#start().table.round = null;
  }

  apply(index: LogIndex, command: AgreementCommand): void {
    const stored = this.#start();
    const decision = applyAgreement(stored.table, index, command);
    if (stored.table.round?.index === index) this.#takeFingerprint(stored);
    if (decision !== null) judge(stored, decision);
    this.#noteResults(index);
    if (command.do === 'keep') this.#host.machine.divergenceCheck?.replay.accept(index);
    this.#host.changed();
  }

  recordResult(index: LogIndex, reply: Uint8Array): void {
    if (this.#stored === null) return;
    const { recent } = this.#stored;
    recent.results =
      (recent.results + mix(mix(0, index), this.#host.machine.hasher.hashOf(reply))) | 0;
    if (!tookEffect(reply)) recent.refusals += 1;
    this.#noteResults(index);
  }

  resultsAt(index: LogIndex): number | undefined {
    const { indexes, results } = this.#history;
    return results[indexes.findLastIndex(one => one <= index)];
  }

  recordReplayLoss(firstIndex: LogIndex, isSaved: boolean): void {
    addLoss(this.#start().table, { round: firstIndex, what: 'results', isSaved, isOfReplay: true });
  }

  recordMissed(index: LogIndex, error: KontikiError): void {
    this.missed ??= { indexes: [], error };
    this.missed.indexes.push(index);
    this.#host.changed();
  }

  encode(): Uint8Array | null {
    if (this.missed !== null)
      throw new KontikiError('INVALID_STATE', 'not-applied', this.missed.error.text);
    return this.#stored && jsonCodec.encode(this.#stored);
  }

  load(saved: Uint8Array | undefined, index: LogIndex): void {
    const { wasRead } = this;
    this.#stored = saved ? (jsonCodec.decode(saved) as Stored) : null;
    this.missed = null;
    this.#history = { indexes: [], results: [] };
    this.#host.restored(index, wasRead);
    if (!saved) return;
    this.#noteResults(index);
    this.#host.changed();
  }

  #noteResults(index: LogIndex): void {
    const { older, recent } = this.#stored!;
    const { indexes, results } = this.#history;
    results.push((older.results + recent.results) >>> 0);
    if (indexes.push(index) < 2 * CHECKSUMS_KEPT) return;
    indexes.splice(0, CHECKSUMS_KEPT);
    results.splice(0, CHECKSUMS_KEPT);
  }

  #start(): Stored {
    this.#stored ??= {
      table: emptyTable(),
      older: noTally(),
      recent: noTally(),
      print: null,
      keptAt: 0,
      outvoted: null,
    };
    return this.#stored;
  }

  #takeFingerprint(stored: Stored): void {
    const { clock, machine, scans } = this.#host;
    const from = clock.now();
    stored.older = sum(stored.older, stored.recent, 1);
    stored.recent = noTally();
    stored.print = fingerprintOf(machine, stored.older, scans());
    this.scanMs = stored.print.parts.length === 0 ? 0 : Math.max(1, clock.now() - from);
  }
}

function judge(stored: Stored, { kept }: Decision): void {
  const round = stored.table.decidedAt;
  const what = differenceFrom(kept, stored.print!);
  if (what === null) {
    Object.assign(stored, { older: noTally(), keptAt: round, outvoted: null });
    return;
  }
  stored.older = sum(stored.older, kept[0]!.print, -1);
  stored.outvoted ??= { round, what, mayBeRight: kept.every(({ isOutvoted }) => isOutvoted) };
}

function noTally(): Tally {
  return { results: 0, refusals: 0 };
}

function sum(a: Tally, b: Tally, sign: 1 | -1): Tally {
  return { results: (a.results + sign * b.results) | 0, refusals: a.refusals + sign * b.refusals };
}
