// The state in the checkpoint store: the newest checkpoint, and the records of the journal that continue it. A bootstrap
// and a standby load it into the state machine.

import { KontikiError, messageOf } from '../../../core/base/errors.ts';
import { paced } from '../../../core/base/pace.ts';
import { HalfAppliedError, machineError } from '../../../core/engine/driver/errors.ts';
import type { Entry, LogIndex } from '../../../core/engine/raft/types.ts';
import type { BackupHeader } from '../../node/backups/format.ts';
import type { IndexRange } from '../../node/machine/apply-progress.ts';
import { ApplyProgress } from '../../node/machine/apply-progress.ts';
import type { CheckpointInfo } from '../core/io.ts';
import { type Checkpoint, infoOf, streamOf } from '../state/checkpoint-format.ts';
import type { KeptState } from '../state/kept-state.ts';
import {
  type DecodedRecord,
  decodeJournal,
  EMPTY_HEAD,
  type RecordHeader,
  type StoredOutcomes,
} from './record.ts';
import { entriesOf, outcomesOf, type ReplayHost, replay } from './replay.ts';
import { continuationOf } from './rules.ts';
import type { JournalStore } from './store.ts';
import { damagedText } from './texts.ts';

/** The most entries in one record of the journal. */
const SUSPECTS_MAX = 4096;

export interface StoredState {
  readonly checkpoint: Checkpoint | null;
  /** With the index at which the journal ends. Null if there is no checkpoint. */
  readonly info: CheckpointInfo | null;
  readonly entries: readonly Entry[];
  readonly outcomes: readonly StoredOutcomes[];
  /** The records with those entries, and with their outcomes. */
  readonly records: readonly DecodedRecord[];
  readonly head: RecordHeader;
  /** The first record whose entries do not continue the checkpoint. */
  readonly gap: RecordHeader | null;
}

export type ReadCheckpoint = (
  needsImage: (header: BackupHeader) => boolean,
) => Promise<Checkpoint | null>;

/**
 * Reads the checkpoint and the journal from the store. Keeps the checkpoint's image only if the store has more than
 * `ownIndex`. The journal is read first: a checkpoint is saved before the records that follow it, and before those that it
 * covers are pruned, so no race can leave a gap.
 */
export async function loadState(
  journal: Pick<JournalStore, 'all'>,
  readCheckpoint: ReadCheckpoint,
  ownIndex: LogIndex,
): Promise<StoredState> {
  const records = await journal.all();
  const read = await readCheckpoint(
    header => continuationOf(startOf(withCluster(header, records)), records).index > ownIndex,
  );
  const checkpoint = read && { ...read, header: withCluster(read.header, records) };
  const start = startOf(checkpoint?.header);
  const all = read?.journal ? [...decodeJournal(read.journal), ...records] : records;
  const { records: used, index, obstacle } = continuationOf(start, all);
  if (obstacle?.cluster === 0) throw new Error(damagedText(obstacle));
  const base = checkpoint && infoOf(checkpoint.header);
  return {
    checkpoint,
    info: base && { ...base, index, token: base.token + index - base.index },
    entries: entriesOf(used),
    outcomes: outcomesOf(all, start.cluster),
    records: all.filter(({ cluster, last }) => cluster === start.cluster && last > start.index),
    head: records.at(-1) ?? EMPTY_HEAD,
    gap: obstacle,
  };
}

/** An instance of 0.6 that stopped between two clusters named none in its checkpoint. Clusters share no indexes. */
function withCluster(header: BackupHeader, records: readonly RecordHeader[]): BackupHeader {
  if (header.cluster !== 0) return header;
  const next = records.find(({ after, last }) => after <= header.index && header.index < last);
  return { ...header, cluster: next?.cluster ?? 0 };
}

/** No record continues a backup that an operator has put in the place of the checkpoints. */
function startOf(header: BackupHeader | undefined): { cluster: number; index: LogIndex } {
  return { cluster: header?.generation ? header.cluster : -1, index: header?.index ?? 0 };
}

export interface RestoreHost extends ReplayHost {
  /** Called before the checkpoint replaces the state. */
  discarding(): void;
}

/**
 * Makes the replay log the first commands whose outcome the journal lacks. The leader that wrote the journal has ended, perhaps
 * within a command whose outcome is not recorded.
 */
export function nameSuspects(
  { checkpoint, entries, outcomes, info }: StoredState,
  machine: KeptState,
  warn: (text: string) => void,
): void {
  const first =
    outcomes.reduce((index, { upTo }) => Math.max(index, upTo), checkpoint!.header.index) + 1;
  if (outcomes.length === 0 || entries.length === 0) return;
  const range: IndexRange = [first, first + SUSPECTS_MAX];
  machine.progress = new ApplyProgress(range, warn);
  machine.progress.begin({ applied: machine.applied.index, last: info!.index }, index =>
    machine.userCommandIn(entries[index - entries[0]!.index]),
  );
}

/** Brings the state machine to the stored state. No replica may have it. */
export async function restoreState(
  { checkpoint, entries, outcomes }: StoredState,
  host: RestoreHost,
  mayContinue = true,
): Promise<void> {
  const { machine } = host;
  const { header } = checkpoint!;
  const { index } = machine.applied;
  const isWrong = Boolean(machine.tables.agreement?.wrongAt);
  if (isWrong) machine.divergenceCheck?.replay.forget();
  // Readers of a state that the journal continues must not see it go back.
  let isContinued =
    mayContinue &&
    !isWrong &&
    machine.isSettled &&
    index >= header.index &&
    index <= (entries.at(-1) ?? header).index;
  for (; ; isContinued = false) {
    if (!isContinued) await restoreCheckpoint(checkpoint!, host);
    try {
      return await replay(entries, outcomes, host);
    } catch (error) {
      if (!(error instanceof HalfAppliedError)) throw machineError(error);
    }
  }
}

async function restoreCheckpoint(
  { header, image }: Checkpoint,
  { machine, clock, discarding }: RestoreHost,
): Promise<void> {
  const checking = machine.tables.agreement?.beforeRestore(header.index, true);
  if (checking) await checking;
  discarding();
  if (header.index >= machine.lastCommandIndex) machine.divergenceCheck?.replay.forget();
  try {
    await machine.restore({ term: 1, index: header.index }, paced(streamOf(image), clock));
  } catch (cause) {
    if (machine.state.description.isAbsent) throw machineError(cause);
    const text = `the state machine's restore() or codec failed on ${checkpointName(header)}: ${messageOf(cause)}. The checkpoint is intact: deploy a release that can read it.`;
    throw new KontikiError('MACHINE_FAILED', 'not-applied', text, { cause });
  }
}

export function checkpointName({ time }: BackupHeader): string {
  return `the checkpoint of ${new Date(time).toISOString()}`;
}
