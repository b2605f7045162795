// Both sides of InstallSnapshot (Figure 13, §7), for a follower that needs entries which the leader has compacted. One chunk is
// in flight at a time, and an interrupted transfer is resumed. The driver does the I/O: the core requests a chunk, sends it,
// and is notified when one was written.
//
// A snapshot has only committed entries, so it can replace any part of a log that conflicts with it. But a follower whose log
// matches the snapshot's last entry keeps the entries after it (IS6). It may have acknowledged them, and the snapshot may be
// a delayed one.

import type { Core } from './core.ts';
import { withMarks } from './extensions/marks.ts';
import type { Input, SnapshotWrite } from './io.ts';
import type { SnapshotReply, SnapshotRequest } from './messages.ts';
import type { Progress } from './progress.ts';
import { NO_NODE, type SnapshotMeta } from './types.ts';

type SnapshotChunk = Extract<Input, { kind: 'snapshotChunk' }>;
type SnapshotWritten = Extract<Input, { kind: 'snapshotWritten' }>;

/** The `next` of a reply once the follower has installed the snapshot. */
export const INSTALLED = -1;
/** The `next` of a reply if the snapshot is damaged or too old. The leader then sends a new one. */
export const UNUSABLE = -2;

// ---------------------------------------------------------------------------- leader

/** Asks the driver for the chunk at the transfer's offset. */
export function requestSnapshotRead(core: Core, progress: Progress, afresh = false): void {
  const transfer = progress.transfer!;
  transfer.idleTicks = 0;
  if (core.isQuarantined) return;
  const { meta, offset } = transfer;
  core.outbox.snapshotReads.push({ to: progress.id, meta, offset, afresh });
}

/** Sends the chunk that the driver has read, if the transfer still needs it. */
export function handleSnapshotChunk(core: Core, chunk: SnapshotChunk): void {
  if (core.role.kind !== 'leader' || core.isQuarantined) return;
  const progress = core.role.progress.get(chunk.to);
  const transfer = progress?.transfer;
  if (progress === undefined || transfer == null) return;
  const isAsked = continues(transfer.meta, chunk.meta);
  if (chunk.offset !== transfer.offset || !isAsked) {
    // A duplicate of a chunk that has already been sent.
    if (isAsked && chunk.offset !== 0) return;
    // The driver now has a different snapshot, so restart the transfer with that one.
    if (chunk.offset !== 0) return restartTransfer(core, progress);
    transfer.offset = 0;
  }
  transfer.meta = chunk.meta;
  transfer.idleTicks = 0;
  const { meta, offset, data, done } = chunk;
  const { round } = core.role;
  const envelope = { from: core.id, to: chunk.to, term: core.currentTerm };
  const m: SnapshotRequest = { kind: 'snapshot', ...envelope, meta, offset, data, done, round };
  core.send(withMarks(m, core.log.marks.from(progress.verifiedIndex)));
}

/** Continues a transfer at the offset that the follower asks for, or ends it. */
export function handleSnapshotReply(core: Core, progress: Progress, m: SnapshotReply): void {
  const transfer = progress.transfer;
  if (transfer === null || transfer.meta === null) return;
  if (transfer.meta.last.index !== m.lastIndex) return;
  if (m.next === INSTALLED) {
    // A reply without a round may come from an earlier member with this id. The probe then finds out what this one has.
    if (m.round >= progress.firstRound) progress.maybeAdvance(m.lastIndex);
    progress.lacksState = false;
    progress.becomeProbe(m.lastIndex + 1);
    return;
  }
  // Ignore a duplicate reply, which asks for the chunk that is already in flight. Each reply triggers one chunk, so
  // answering duplicates would run several transfers of the file in parallel. A lost chunk is resent by tickTransfer().
  if (m.next === transfer.offset) return;
  transfer.offset = Math.max(0, m.next);
  requestSnapshotRead(core, progress, m.next === UNUSABLE);
  // Forget the unusable snapshot, so that retries do not request it while the new one is being made.
  if (m.next === UNUSABLE) transfer.meta = null;
}

/** Requests the current chunk again after an election timeout without progress: it or its reply was lost. */
export function tickTransfer(core: Core, progress: Progress): void {
  const { transfer } = progress;
  if (transfer === null) return;
  transfer.idleTicks += 1;
  if (transfer.idleTicks >= core.config.electionTicks) requestSnapshotRead(core, progress);
}

/** Begins a follower's transfer again, with the newest snapshot. */
export function restartTransfer(core: Core, progress: Progress): void {
  progress.beginTransfer();
  requestSnapshotRead(core, progress);
}

function continues(begun: SnapshotMeta | null, meta: SnapshotMeta): boolean {
  return begun === null || begun.last.index === meta.last.index;
}

// ---------------------------------------------------------------------------- follower

/** The receiver's side of InstallSnapshot: passes the next chunk to the driver, or says which one it expects. */
export function handleSnapshot(core: Core, m: SnapshotRequest): void {
  // IS1: reply immediately if term < currentTerm.
  if (m.term < core.currentTerm) {
    core.cite('IS1', `term ${m.term} is older than ${core.currentTerm}`);
    return reply(core, m, 0);
  }
  const { log } = core;
  if (!log.canUse(m.meta.last)) {
    // Either the snapshot's entries are already committed here, or the state is lost and the snapshot ends before the
    // local log begins.
    return reply(core, m, log.lacksState ? UNUSABLE : INSTALLED);
  }
  const wanted = expectChunk(core, m);
  // An out-of-order chunk is answered with the expected offset.
  if (m.offset !== wanted) return reply(core, m, wanted);
  // IS3: write data into the snapshot file at the given offset; IS4: the reply, and with it the
  // next chunk, comes once it is written.
  core.cite('IS3', `offset ${m.offset}, ${m.data.length} bytes`);
  core.receiving!.next = m.offset + m.data.length;
  const { from, meta, offset, data, done } = m;
  const write: SnapshotWrite = { from, meta, offset, data, done };
  core.outbox.snapshotWrites.push(write);
}

/** The offset wanted next of this sender's snapshot. */
function expectChunk(core: Core, m: SnapshotRequest): number {
  const { receiving } = core;
  const same =
    receiving !== null &&
    receiving.from === m.from &&
    receiving.meta.last.index === m.meta.last.index &&
    receiving.meta.last.term === m.meta.last.term;
  if (!same || m.offset === 0) {
    // IS2: create new snapshot file if first chunk (offset is 0).
    core.cite('IS2');
    core.receiving = { from: m.from, meta: m.meta, next: 0 };
  }
  return core.receiving!.next;
}

/** Replies once the driver has written a chunk, or has found the file unusable. Installs a complete snapshot. */
export function handleSnapshotWritten(core: Core, input: SnapshotWritten): void {
  const { receiving } = core;
  const { from, meta } = input;
  if (receiving?.from !== from || receiving.meta.last.index !== meta.last.index) return;
  const answer = { from: core.id, to: from, term: core.currentTerm, round: 0 };
  const lastIndex = meta.last.index;
  if (!input.ok) {
    core.receiving = null;
    core.send({ kind: 'snapshotReply', ...answer, lastIndex, next: UNUSABLE });
    return;
  }
  if (!input.done) {
    // IS4: reply and wait for more data chunks if done is false.
    core.cite('IS4');
    // This differs from the expected offset if the driver has dropped the file.
    receiving.next = input.next;
    core.send({ kind: 'snapshotReply', ...answer, lastIndex, next: input.next });
    return;
  }
  core.receiving = null;
  install(core, meta);
  core.sendAfterPersist({ kind: 'snapshotReply', ...answer, lastIndex, next: INSTALLED });
}

/** Begins an empty log with a snapshot, as if a leader of term 1 had sent it. */
export function bootstrapFrom(core: Core, meta: SnapshotMeta): void {
  if (core.log.lastIndex > 0) return;
  if (core.currentTerm === 0) core.becomeFollower(1, NO_NODE);
  install(core, meta);
}

/** Installs a snapshot whose file is complete. */
function install(core: Core, meta: SnapshotMeta): void {
  // The log may have caught up during the transfer.
  if (!core.log.canUse(meta.last)) return;
  // IS5: save the snapshot file, discard any older one. Recorded with the next persistence.
  core.cite('IS5');
  // IS6, IS7: keep what follows a matching entry, otherwise discard the entire log.
  core.cite(core.log.matches(meta.last) ? 'IS6' : 'IS7');
  const isAhead = meta.last.index > core.log.commitIndex;
  core.log.restore(meta);
  if (isAhead) core.forgetWrites(0);
  // IS8: reset the state machine using the snapshot, and take its configuration.
  core.cite('IS8');
  core.outbox.snapshot = meta;
}

function reply(core: Core, m: SnapshotRequest, next: number): void {
  // Reply after persistence: INSTALLED acknowledges entries that may not be durable yet.
  core.sendAfterPersist({
    kind: 'snapshotReply',
    from: core.id,
    to: m.from,
    term: core.currentTerm,
    lastIndex: m.meta.last.index,
    next,
    round: core.roundToEcho(m),
  });
}
