// One schedule with its next and last run, a timeline of its recent runs, and its actions.

import type { JSX } from 'preact';
import type { JobRow, RunRow, RunSummary } from '../../src/shared/console/api.ts';
import { act, usePoll } from './api.ts';
import { visible } from './bytes.ts';
import { clockTime, duration, relative, roughDuration, words } from './language.ts';
import { Answer, confirmed, Table, useAction } from './parts.tsx';
import { ProblemCard, ProblemLine } from './problem.tsx';

const RUNS_MAX = 10;

interface JobProps {
  readonly job: JobRow;
  readonly now: number;
  readonly canAct: boolean;
  /** Shows a problem in one line, until the history is opened. */
  readonly isBrief: boolean;
  readonly isOpen: boolean;
  onToggle(): void;
}

function toneOf({ outcome }: RunSummary): string {
  if (outcome === 'done') return 'good';
  return outcome === 'cancelled' || outcome === 'interrupted' ? 'soft' : 'bad';
}

function outcomeText({ outcome }: RunSummary): string {
  return words.value.outcomes[outcome] ?? outcome;
}

export function Job({ job, now, canAct, isBrief, isOpen, onToggle }: JobProps): JSX.Element {
  const { name, cron, timeZone, isPaused, nextAt, running, waiting, retryAt, history, problem } =
    job;
  const w = words.value;
  const [last] = history;
  const runningFor = running?.startedAt ? roughDuration(now - running.startedAt) : null;
  return (
    <li class="job card">
      <div class="job-name">
        <h3>{visible(name)}</h3>
        <p class="soft">
          <code>{visible(cron)}</code> {visible(timeZone)}
        </p>
        {job.handler !== undefined && (
          <p class="soft">
            {w.handler} <code>{visible(job.handler)}</code>
          </p>
        )}
      </div>
      <div class="job-fact">
        <p class="label">{w.nextRun}</p>
        <p>
          {isPaused ? (
            <span class="tag">{w.paused}</span>
          ) : nextAt === null ? (
            w.never
          ) : (
            relative(nextAt, now)
          )}
        </p>
        <p class="soft">
          {retryAt !== null
            ? w.retry(relative(retryAt, now))
            : waiting > 0
              ? w.waiting(waiting)
              : nextAt !== null && <span class="due">{clockTime(nextAt)}</span>}
        </p>
      </div>
      <div class="job-fact">
        <p class="label">{w.lastRun}</p>
        {running !== null ? (
          <>
            <p class="busy">{w.running}</p>
            <p class="soft">{w.runningOn(visible(running.host), runningFor)}</p>
          </>
        ) : (
          <>
            <p class={last && toneOf(last)}>{last ? outcomeText(last) : w.never}</p>
            {last && (
              <p class="soft">
                {relative(last.startedAt ?? last.dueAt, now)}
                {last.durationMs !== null && ` · ${duration(last.durationMs)}`}
              </p>
            )}
          </>
        )}
      </div>
      <button
        type="button"
        class="timeline"
        aria-expanded={isOpen}
        aria-label={`${w.recentRuns}: ${visible(name)}`}
        onClick={onToggle}
      >
        <span class="label">
          {w.recentRuns} {isOpen ? '▴' : '▾'}
        </span>
        <Timeline history={history} />
      </button>
      {canAct && <JobActions job={job} />}
      {problem !== null &&
        (isBrief && !isOpen ? (
          <ProblemLine problem={problem} />
        ) : (
          <ProblemCard problem={problem} kind="library" />
        ))}
      {isOpen && <History name={name} />}
    </li>
  );
}

/** One bar for each attempt, oldest first. Its height is the duration. */
function Timeline({ history }: { readonly history: readonly RunSummary[] }): JSX.Element {
  const longest = Math.max(1, ...history.map(run => run.durationMs ?? 0));
  const slots = Array.from({ length: RUNS_MAX }, (_, i) => history[RUNS_MAX - 1 - i]);
  return (
    <svg viewBox={`0 0 ${14 * RUNS_MAX} 40`} aria-hidden="true">
      {slots.map((run, i) => {
        const height = run ? 4 + (24 * (run.durationMs ?? 0)) / longest : 1;
        return (
          <g key={i} class={run ? toneOf(run) : 'unused'}>
            {run && (
              <title>
                {clockTime(run.startedAt ?? run.dueAt)} · {outcomeText(run)} ·{' '}
                {duration(run.durationMs ?? 0)}
              </title>
            )}
            <rect x={14 * i + 1} y={39 - height} width={10} height={height} rx={1.5} />
            {run && toneOf(run) === 'bad' && (
              <path d={`M${14 * i + 3} ${30 - height}l6 6m0-6l-6 6`} />
            )}
          </g>
        );
      })}
    </svg>
  );
}

function History({ name }: { readonly name: string }): JSX.Element {
  return (
    <div class="job-history">
      <Answer of={usePoll('schedules', { name })}>
        {({ rows }) => <Attempts history={rows.find(row => row.name === name)?.history ?? []} />}
      </Answer>
    </div>
  );
}

function Attempts({ history }: { readonly history: readonly RunRow[] }): JSX.Element {
  const w = words.value;
  if (history.length === 0) return <p class="soft">{w.never}</p>;
  const notes = (run: RunRow) => [
    run.attempt > 1 && w.attempt(run.attempt),
    run.isManual && w.manual,
  ];
  return (
    <Table
      label={w.history}
      columns={[w.started, w.duration, w.node, w.outcome]}
      rows={history.map((run, i) => [
        `${run.key} ${run.attempt}`,
        clockTime(run.startedAt ?? run.dueAt),
        run.durationMs === null ? null : duration(run.durationMs),
        run.host && visible(run.host),
        <>
          <span class={toneOf(run)}>{outcomeText(run)}</span>{' '}
          <span class="soft">{notes(run).filter(Boolean).join(', ')}</span>
          {run.error && (
            <p class="detail">
              {run.error === history[i - 1]?.error ? w.sameError : visible(run.error, true)}
            </p>
          )}
        </>,
      ])}
    />
  );
}

function JobActions({ job }: { readonly job: JobRow }): JSX.Element {
  const { name, isPaused, running, waiting } = job;
  const perform = useAction();
  const w = words.value;
  const shown = visible(name);
  const run = () => act('run', { name }).then(() => w.queued(shown));
  const toggle = () =>
    act(isPaused ? 'resume' : 'pause', { name }).then(() =>
      (isPaused ? w.wasResumed : w.wasPaused)(shown),
    );
  const canCancel = running !== null || waiting > 0;
  const cancel = async () => {
    if (!canCancel) return null;
    if (!(await confirmed(w.confirmCancel(visible(running?.key ?? name)), w.cancelRun)))
      return null;
    // With its key, a later run that has started meanwhile is left alone.
    const { key } = await act('cancel', { name, ...(running && { key: running.key }) });
    return key === null ? w.hadEnded(shown) : w.wasCancelled(shown);
  };
  return (
    <div class="job-actions buttons" role="group" aria-label={shown}>
      <button type="button" onClick={() => perform(run)}>
        {w.run}
      </button>
      <button type="button" onClick={() => perform(toggle)}>
        {isPaused ? w.resume : w.pause}
      </button>
      <button type="button" aria-disabled={!canCancel} onClick={() => perform(cancel)}>
        {w.cancelRun}
      </button>
    </div>
  );
}
