// Commands that do the work of several in one log entry, so that a run needs only its claim and its result. They are
// stored as JSON, so property names are a format.

import type { LogId, NodeId } from '../../../core/engine/raft/types.ts';
import type { Fence, LockClaim, LockTable } from '../locks/lock-table.ts';
import type { DueCommand, EndCommand, ScheduleCommand } from './commands.ts';
import { isRecorded } from './run-queue.ts';
import type { ScheduleTable } from './schedule-table.ts';
import { currentRun, lockNameOf, type RunStart } from './state.ts';

export type CombinedCommand =
  | { readonly do: 'dueMany'; readonly commands: readonly DueCommand[] }
  | TakeCommand
  | UntakeCommand
  /** An `end` that also releases the schedule's lock. */
  | (Omit<EndCommand, 'do'> & { readonly do: 'finish' });

/**
 * Claims the schedule's lock and begins a run, or does neither. Returns the fencing token, or 0 if the lock is held or
 * the run no longer waits. A repeated command renews the lock.
 */
export interface TakeCommand extends Pick<LockClaim, 'id' | 'ttlMs'> {
  readonly do: 'take';
  readonly name: string;
  /** The run, and its number of earlier attempts. They keep a delayed copy of the command from beginning a later one. */
  readonly due: number;
  readonly attempts: number;
  readonly node: NodeId;
  readonly start: RunStart;
}

/** Gives back the run and the lock of a `take`, if it has got them. Its node may never have learned the token. */
interface UntakeCommand extends Pick<TakeCommand, 'name' | 'id'> {
  readonly do: 'untake';
}

interface Tables {
  readonly locks: LockTable;
  readonly schedules: ScheduleTable;
}

/** Applies any schedule command of an embedded node. */
export function applyScheduleCommand(
  tables: Tables,
  entry: LogId,
  command: ScheduleCommand | CombinedCommand,
): boolean | number {
  const { locks, schedules } = tables;
  const isHeld = (fence: Fence) => locks.isHeldBy(fence);
  switch (command.do) {
    case 'dueMany':
      for (const due of command.commands) schedules.apply(entry, due, isHeld);
      return true;
    case 'take':
      return take(tables, entry, command);
    case 'untake':
      return untake(tables, entry, command);
    case 'finish':
      return finish(tables, entry, { ...command, do: 'end' });
    default:
      return schedules.apply(entry, command, isHeld);
  }
}

function take({ locks, schedules }: Tables, entry: LogId, command: TakeCommand): number {
  const { name, id, ttlMs, node, start } = command;
  const lock = lockNameOf(name);
  if (locks.holder(lock) !== undefined)
    return locks.apply(entry, { do: 'renew', name: lock, id }) as number;
  const run = currentRun(schedules.get(name));
  if (run?.token !== 0 || run.due !== command.due || run.attempt !== command.attempts) return 0;
  // A delayed copy must not begin a run that was given back.
  if (run.taken?.request === id) return 0;
  const claim = { do: 'claim', name: lock, id, ttlMs, host: start.host } as const;
  const token = locks.apply(entry, claim) as number;
  schedules.apply(entry, { do: 'begin', name, token, node, start, request: id }, () => true);
  return token;
}

function untake({ locks, schedules }: Tables, entry: LogId, { name, id }: UntakeCommand): boolean {
  const taken = schedules.get(name)?.runs[0]?.taken;
  if (taken?.request === id)
    schedules.apply(entry, { do: 'unbegun', name, token: taken.token }, () => true);
  locks.apply(entry, { do: 'release', name: lockNameOf(name), id });
  return true;
}

function finish({ locks, schedules }: Tables, entry: LogId, end: EndCommand): boolean {
  const isEnded = schedules.apply(entry, end, fence => locks.isHeldBy(fence)) === true;
  const lock = lockNameOf(end.name);
  const holder = locks.holder(lock);
  if (holder?.token === end.token) locks.apply(entry, { do: 'release', name: lock, id: holder.id });
  // An earlier copy of the command may have released the lock.
  return isEnded || isRecorded(schedules.get(end.name)?.history, end);
}
