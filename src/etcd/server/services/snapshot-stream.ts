// Maintenance.Snapshot: streams a point-in-time view of the store at the client's pace, while writes continue.

import type { Timer } from '../../../core/base/clock.ts';
import { etcdErrors } from '../../api/errors.ts';
import { encodeSnapshotResponse } from '../../api/maintenance-codec.ts';
import type { StreamCall } from '../../grpc/calls.ts';
import { Status, type StatusCode } from '../../grpc/status.ts';
import type { FrozenStore } from '../../kv/mvcc/store-reads.ts';
import type { Part } from '../backup/bolt-writer.ts';
import { writeSnapshot } from '../backup/write-snapshot.ts';
import { STORAGE_VERSION } from '../config/version.ts';
import type { Member } from '../member/member.ts';
import { refuse } from '../member/replies.ts';
import type { Step } from '../scheduling/request-scheduler.ts';
import { failIfUnauthorized } from './linearizable-reads.ts';

/** The longest that a client may stall. The database can't reuse free pages while the view is open. */
const STALL_MS_MAX = 120_000;
const NO_STATE = 'kontiki: this member does not have the data of its cluster yet: ask another one';
const OUTVOTED = "kontiki: this member's store differs from that of most members: ask another one";

/**
 * Streams a snapshot of the store to a client. With a leader, the member catches up first. Without one it sends what it has,
 * because a backup is needed most then.
 */
export function sendSnapshot(member: Member, call: StreamCall): void {
  const begin = (): void => member.work.enqueue(call.connection, () => beginStream(member, call));
  if (member.driver.leader === 0) member.barrier.afterReplay({ ready: begin, failed: begin });
  else member.barrier.read({ ready: begin, failed: begin });
}

function beginStream(member: Member, call: StreamCall): void {
  const { kv, barrier, membership } = member;
  if (call.ended) return;
  if (kv.isClosed) return refuse(call, etcdErrors.stopped);
  if (failIfUnauthorized(member, call)) return;
  // A snapshot of a member that has not caught up would pass every check, yet lack data.
  const lacksData = !barrier.isOpen || membership.isComing;
  if (lacksData) return call.fail(Status.FAILED_PRECONDITION, NO_STATE);
  if (member.storeCheck.alarms.get(member.id)?.isOutvoted)
    return call.fail(Status.FAILED_PRECONDITION, OUTVOTED);
  const store = kv.freeze();
  if ('text' in store) refuse(call, store);
  else new SnapshotStream(member, call, store).resume();
}

class SnapshotStream {
  readonly #member: Member;
  readonly #call: StreamCall;
  readonly #store: FrozenStore;
  readonly #parts: Iterator<Part | null, void>;
  #stall: Timer | null = null;

  constructor(member: Member, call: StreamCall, store: FrozenStore) {
    this.#member = member;
    this.#call = call;
    this.#store = store;
    this.#parts = writeSnapshot(store, member.kv.isSwept, member.membership.lineage);
    this.#restartStallTimer();
    call.onCancel = () => this.#end(Status.CANCELLED, 'the call was cancelled');
    call.sendHeaders();
    member.callers.audit(call, 'snapshot');
  }

  resume(): void {
    this.#call.onDrain = null;
    this.#member.work.runJob(this.#call.connection, this.#step);
  }

  readonly #step: Step = () => {
    if (this.#call.ended) return null;
    this.#restartStallTimer();
    try {
      const next = this.#parts.next();
      if (next.done) return this.#end(Status.OK, '');
      return next.value === null ? this.#step : this.#send(next.value);
    } catch (error) {
      return this.#end(Status.INTERNAL, `the snapshot could not be created: ${String(error)}`);
    }
  };

  #restartStallTimer(): void {
    this.#stall?.cancel();
    this.#stall = this.#member.host.background.after(STALL_MS_MAX, () =>
      this.#end(Status.DEADLINE_EXCEEDED, 'the client stopped reading the snapshot'),
    );
  }

  #send({ bytes: blob, remainingBytes }: Part): Step | null {
    const response = { header: null, blob, remainingBytes, version: STORAGE_VERSION };
    const message = this.#member.replies.message(
      this.#store.readRevision,
      encodeSnapshotResponse,
      response,
    );
    if (this.#call.send(message)) return this.#step;
    this.#call.onDrain = () => this.resume();
    return null;
  }

  #end(code: StatusCode, why: string): null {
    this.#stall?.cancel();
    this.#store.release();
    this.#call.end(code, why);
    const fields = { revision: this.#store.readRevision, remote: this.#call.peer };
    if (code === Status.OK) this.#member.logger.info('sent a snapshot to a client', fields);
    else this.#member.logger.warn('aborted sending a snapshot to a client', { ...fields, why });
    return null;
  }
}
