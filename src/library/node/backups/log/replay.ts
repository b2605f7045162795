// Applies segments to their backup in a temporary database, with the code that applies a node's own log.

import { KontikiError, messageOf } from '../../../../core/base/errors.ts';
import { replayEntries } from '../../../../core/engine/driver/apply/rebuild.ts';
import { LIMITS } from '../../../../core/engine/driver/driver-types.ts';
import { StandingError } from '../../../../core/engine/driver/errors.ts';
import type { Entry, LogIndex } from '../../../../core/engine/raft/types.ts';
import { openState } from '../../durable/open-state.ts';
import { runsAlone } from '../../formats/envelope.ts';
import { REPLIES } from '../../formats/reply.ts';
import type { AnyStateMachine } from '../../interfaces/state-machine.ts';
import { TypedMachine } from '../../machine/typed-machine.ts';
import { withFirstTransactions } from './logged-transactions.ts';
import { progressLog, type ReplayContext, type ReplayPlan, stoppedError } from './replay-plan.ts';
import { isDamage } from './segment-format.ts';
import { targetName } from './target.ts';

type Machine = TypedMachine<AnyStateMachine>;

/** Bounds the time for which one batch blocks the event loop, since an export may run inside a service. */
const BATCH_BYTES = 64 * 1024;

/** Yields the state machine's image at the plan's index. `image` is that of the plan's backup. */
export function replayedImage(
  plan: ReplayPlan,
  image: AsyncIterable<Uint8Array>,
  context: ReplayContext,
): AsyncIterable<Uint8Array> {
  if (plan.segments.length === 0) return acceptedImage(plan.backup.position, image, context);
  return rebuiltImage(plan.backup.position, image, context, machine =>
    applySegments(machine, plan, context).catch(error => {
      if (!isDamage(error)) throw error;
      const { index } = machine.applied;
      const { time } = plan.segments.find(({ last }) => last.index === index) ?? plan.backup;
      throw stoppedError(error.text, plan, { index, time });
    }),
  );
}

/** Yields the image of a backup at `index`, unless the state machine refuses it. */
export function acceptedImage(
  index: LogIndex,
  image: AsyncIterable<Uint8Array>,
  context: ReplayContext,
): AsyncIterable<Uint8Array> {
  if (context.replayable.refusalOf === undefined) return image;
  return rebuiltImage(index, image, context, async () => {});
}

/** A refusal comes before the first byte, and after the replay, because the full backup may be older than all data. */
async function* rebuiltImage(
  index: LogIndex,
  image: AsyncIterable<Uint8Array>,
  { clock, replayable }: ReplayContext,
  replay: (machine: Machine) => Promise<void>,
): AsyncGenerator<Uint8Array, void> {
  const { machine: database, directory, remove } = replayable.temporary();
  const settings = {
    now: () => clock.now(),
    endOfTurn: (run: () => void) => clock.endOfTurn(run),
    log() {},
  };
  try {
    const opened = await openState(database, directory);
    const machine: Machine = new TypedMachine(database, {}, settings, opened);
    const failures: unknown[] = [];
    await machine.load(error => failures.push(error));
    await machine.restore({ term: 1, index }, image);
    await replay(machine);
    if (failures.length > 0) throw failures[0];
    const refusal = replayable.refusalOf?.(database) ?? null;
    if (refusal !== null)
      throw new StandingError(new KontikiError('STORAGE_MISMATCH', 'not-applied', refusal));
    yield* machine.snapshot().content();
  } finally {
    await database.close().finally(remove);
  }
}

async function applySegments(
  machine: Machine,
  { source, backup, segments, index, partOfLast }: ReplayPlan,
  context: ReplayContext,
): Promise<void> {
  const { stored, replayable, log } = context;
  const progress = progressLog(context);
  const engines = new Set([replayable.engine]);
  for await (const { entries, engine } of stored.read(backup.log!.chain, segments)) {
    if (!engines.has(engine))
      log(
        'warn',
        `the log was written with ${engine}, and is replayed with ${replayable.engine}. Row counts are compared, but computed values could differ.`,
      );
    engines.add(engine);
    const wanted = entries.filter(one => one.index > machine.applied.index && one.index <= index);
    if (partOfLast > 0 && wanted.at(-1)?.index === index)
      wanted.push(withFirstTransactions(wanted.pop()!, partOfLast, replayable));
    for (const batch of batchesOf(wanted)) {
      await applyBatch(machine, batch, context).catch(error => {
        if (!(error instanceof KontikiError) || error.code !== 'MACHINE_FAILED') throw error;
        const at = machine.changedIndex;
        const text = `the entry ${at} can't be replayed: ${messageOf(error.cause ?? error).replace(/\.$/, '')}. Use a release of Node with ${engine}, or choose the target ${targetName(source, at - 1)}.`;
        throw new KontikiError('MACHINE_FAILED', 'not-applied', text, { cause: error });
      });
      const done = machine.applied.index - backup.position;
      progress(`replaying the stored log: ${done} of ${index - backup.position} entries`);
    }
  }
}

async function applyBatch(
  machine: Machine,
  batch: readonly Entry[],
  { clock, stored }: ReplayContext,
): Promise<void> {
  stored.signal.throwIfAborted();
  const parts = { machine, clock, replies: REPLIES, sessionsMax: LIMITS.sessionsMax };
  const entryAt = (index: number) => batch[index - batch[0]!.index];
  if (!(await replayEntries({ ...parts, entryAt, isStopped: () => false }, batch.at(-1)!)))
    throw new Error(`the stored log lacks the entry ${machine.applied.index + 1}`);
}

/** As on a node, a table rebuild and a change of the cluster's format each get a batch of their own. */
function* batchesOf(entries: readonly Entry[]): Generator<Entry[], void> {
  let batch: Entry[] = [];
  let bytes = 0;
  for (const entry of entries) {
    const isAlone = entry.kind === 'config' || runsAlone(entry.data);
    const size = isAlone ? Number.POSITIVE_INFINITY : entry.data.length;
    if (batch.length > 0 && bytes + size > BATCH_BYTES) {
      yield batch;
      batch = [];
      bytes = 0;
    }
    batch.push(entry);
    bytes += size;
  }
  if (batch.length > 0) yield batch;
}
