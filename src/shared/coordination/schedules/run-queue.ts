// The transitions of a schedule's queue of runs. Each is a deterministic function of the state and a command.

import type { BeginCommand, DueCommand, EndCommand, RunFence } from './commands.ts';
import type { Attempt, Run, RunEnd, RunOutcome, Schedule } from './state.ts';
import { isOneOff, NOT_QUEUED, oneOffTime } from './stored/one-off.ts';

/** The most runs that a `run-all` schedule queues. Beyond that, the oldest are dropped. */
export const WAITING_MAX = 100;
/** The attempts that a schedule's history keeps. Every node holds them in memory and writes them to each snapshot. */
export const HISTORY_MAX = 10;
/** How late a run of a `skip` schedule may still start, for example after a restart of the nodes. */
const LATE_MS = 60_000;
/** A run is abandoned after this many nodes have crashed during it, because the run may be the cause. */
const CRASHES_MAX = 3;

/** Queues new due times, and applies the `missed` policy to the runs that wait. */
export function queueDueTimes(schedule: Schedule, command: DueCommand): void {
  const runs = schedule.runs.concat(advance(schedule, command).map(waitingRun));
  const kept = new Set(applyMissedPolicy(schedule, runs.filter(isMissable), command));
  schedule.runs = runs.filter(run => !isMissable(run) || kept.has(run));
}

/** Moves `until`, and returns the due times that have passed. */
function advance(schedule: Schedule, { until, times }: DueCommand): readonly number[] {
  const at = oneOffTime(schedule.definition.cron);
  const isPending = at !== null && schedule.until === NOT_QUEUED;
  // An upsert may have moved a one-off job since the command was proposed, so the command's times do not count.
  if (isPending && until < at) return [];
  schedule.until = until;
  if (at === null) return times;
  return isPending && !schedule.runs.some(({ due }) => due === at) ? [at] : [];
}

function applyMissedPolicy(
  { definition, runs }: Schedule,
  waiting: Run[],
  { until: now, waits }: DueCommand,
): Run[] {
  if (definition.missed === 'run-all') return waiting.slice(-WAITING_MAX);
  const newest = waiting.slice(-1);
  if (definition.missed === 'run-once') return newest;
  const hasBegun = runs.some(({ attempt }) => attempt > 0);
  return hasBegun && waits !== true ? [] : newest.filter(({ due }) => now - due <= LATE_MS);
}

/** A run that has started, or that a user has asked for, is never dropped. */
function isMissable({ attempt, isManual }: Run): boolean {
  return attempt === 0 && isManual !== true;
}

/** The time from which a waiting run is too late to start. That can be between due times, so the leader checks for it. */
export function lateTime({ definition, runs }: Readonly<Schedule>): number {
  const run = definition.missed === 'skip' ? runs.find(isMissable) : undefined;
  return run === undefined ? Number.POSITIVE_INFINITY : run.due + LATE_MS + 1;
}

function waitingRun(due: number): Run {
  return { due, token: 0, node: 0, attempt: 0, lost: [] };
}

/** Starts or ends the delay before a retry, by the leader's time `now`. */
export function advanceRetry({ runs: [run] }: Schedule, now: number): void {
  if (run?.retry === undefined) return;
  const { inMs } = run.retry;
  // The minimum keeps a clock that was set back from prolonging the delay.
  const at = Math.min(run.retry.at ?? Number.POSITIVE_INFINITY, now + inMs);
  if (at <= now) delete run.retry;
  else run.retry = { inMs, at };
}

export function begin(schedule: Schedule, command: BeginCommand): boolean {
  const { token, node, start, request } = command;
  for (let run = schedule.runs[0]; run !== undefined; run = schedule.runs[0]) {
    if (run.token === token) return true;
    if (run.retry !== undefined) return false;
    // Another node holds the lock, and the run never ended: the node that ran it was lost.
    if (run.token !== 0) run.lost = [...run.lost, run.token];
    if (run.token !== 0 && start !== undefined) record(schedule, 'crashed');
    const isOver = run.token !== 0 && schedule.definition.crashed === 'skip';
    if (!isOver && run.isCancelled !== true && run.lost.length < CRASHES_MAX) {
      run.token = token;
      run.node = node;
      run.attempt += 1;
      if (start !== undefined) run.start = start;
      if (request !== undefined) run.taken = { request, token };
      return true;
    }
    finish(schedule, run.isCancelled === true ? 'interrupted' : 'crashed');
  }
  return false;
}

/** Whether the command ends the attempt that is in progress. */
export function endsCurrentAttempt({ runs: [run] }: Schedule, command: EndCommand): boolean {
  const { token, due, report } = command;
  return run?.token === token && run.due === due && (report ?? run).attempt === run.attempt;
}

/** Whether an earlier copy of the command was applied. */
export function hasEnded({ last, history }: Schedule, command: EndCommand): boolean {
  return last?.due === command.due || isRecorded(history, command);
}

export function isRecorded(history: Schedule['history'], { due, report }: EndCommand): boolean {
  return (history ?? []).some(
    one => one.due === due && one.attempt === report?.attempt && one.outcome === report.outcome,
  );
}

export function end(schedule: Schedule, { end, error, report }: EndCommand): void {
  const run = schedule.runs[0]!;
  if (report !== undefined) record(schedule, report.outcome, report.ms, error);
  if (run.isCancelled === true) finish(schedule, end, error);
  // The run was aborted, so queue it again for another node.
  else if (end === 'interrupted' && schedule.definition.crashed === 'run-again') run.token = 0;
  else if (report?.retryInMs === undefined) finish(schedule, end, error);
  else {
    run.token = 0;
    run.failures = (run.failures ?? 0) + 1;
    run.retry = { inMs: report.retryInMs, at: null };
  }
}

/** Returns an unstarted run to the queue. Its node is alive, so the attempt does not count as a crash. */
export function giveBack(schedule: Schedule, { token }: RunFence): boolean {
  const [run] = schedule.runs;
  if (run === undefined) return false;
  run.lost = run.lost.filter(other => other !== token);
  if (run.token !== token) return true;
  run.token = 0;
  run.attempt -= 1;
  if (run.isCancelled === true) cancelWaiting(schedule);
  return true;
}

/** Queues a run, unless one that a user asked for or a retry is waiting already. Returns the run's due time. */
export function runNow(schedule: Schedule, at: number): number {
  const waiting = schedule.runs.find(
    run => run.retry !== undefined || (run.isManual === true && run.attempt === 0),
  );
  if (waiting !== undefined) {
    delete waiting.retry;
    return waiting.due;
  }
  // The due time makes the run's key. Cron expressions give whole seconds, so these are avoided.
  let due = Math.max(at, (schedule.manualDue ?? 0) + 1);
  while (due % 1000 === 0 || due === oneOffTime(schedule.definition.cron)) due += 1;
  schedule.manualDue = due;
  schedule.runs.push({ ...waitingRun(due), isManual: true });
  return due;
}

/** Cancels the first run. Returns its due time, or 0 if there is no such run. */
export function cancel(schedule: Schedule, due: number | undefined): number {
  const [run] = schedule.runs;
  if (run === undefined || (due ?? run.due) !== run.due) return 0;
  // A run in progress keeps its place until its node has stopped it, so that the next run does not overlap it.
  if (run.token !== 0) run.isCancelled = true;
  else cancelWaiting(schedule);
  return run.due;
}

function cancelWaiting(schedule: Schedule): void {
  const { due, attempt, isManual } = schedule.runs[0]!;
  const unstarted = { due, attempt: attempt + 1, outcome: 'cancelled', node: 0 } as const;
  append(schedule, { ...unstarted, ...(isManual && { isManual }) });
  finish(schedule, 'interrupted');
}

/** Pauses or resumes a schedule. Due times during the pause are skipped, but a one-off job only waits. */
export function pause(schedule: Schedule, isPaused: boolean): boolean {
  if (schedule.isPaused === isPaused) return true;
  schedule.isPaused = isPaused;
  if (!isOneOff(schedule.definition.cron)) schedule.until = null;
  else if (schedule.runs.some(isMissable)) schedule.until = NOT_QUEUED;
  schedule.runs = schedule.runs.filter(run => !isMissable(run));
  return true;
}

function finish(schedule: Schedule, end: RunEnd, error?: string): void {
  const { due, node } = schedule.runs.shift()!;
  schedule.last = { due, end, node, ...(error === undefined ? {} : { error }) };
}

/** Adds the attempt in progress to the history. */
function record(schedule: Schedule, outcome: RunOutcome, ms?: number, error?: string): void {
  const { due, attempt, node, start, isManual } = schedule.runs[0]!;
  append(schedule, {
    due,
    attempt,
    outcome,
    node,
    ...start,
    ...(ms !== undefined && { ms }),
    ...(error !== undefined && { error }),
    ...(isManual && { isManual }),
  });
}

function append(schedule: Schedule, attempt: Attempt): void {
  schedule.history ??= [];
  if (schedule.history.push(attempt) > HISTORY_MAX) schedule.history.shift();
}
