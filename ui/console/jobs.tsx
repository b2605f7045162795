// The list of schedules. The service searches, filters and pages it.

import type { JSX } from 'preact';
import { useRef, useState } from 'preact/hooks';
import type { JobPage, Session } from '../../src/shared/console/api.ts';
import { usePoll } from './api.ts';
import { visible } from './bytes.ts';
import { Job } from './job.tsx';
import { count, words } from './language.ts';
import { Answer } from './parts.tsx';
import { href, replaceRoute, route } from './route.ts';

/** A shorter list has no search and no filters. */
const FILTER_FROM = 8;
/** With more problems on a page, their advice would repeat too often. */
const EXPLAINED_MAX = 3;
const STATES = ['all', 'paused', 'running'];

export function Schedules({ session }: { readonly session: Session }): JSX.Element {
  const { search, filter, after } = route.value;
  const jobs = usePoll('jobs', {
    ...(search && { search }),
    ...(filter && { filter }),
    ...(after && { after }),
  });
  // The last answer stays while another page loads, so that the controls keep the focus.
  const last = useRef(jobs);
  if (jobs.data !== null || jobs.error !== null) last.current = jobs;
  const counts = last.current.data?.counts ?? {};
  const isNarrowed = (search ?? filter ?? after) !== undefined;
  const hasControls = isNarrowed || (counts['all'] ?? 0) >= FILTER_FROM;
  const w = words.value;
  return (
    <section aria-labelledby="schedules">
      <div class="heading">
        <h2 id="schedules">{w.schedules}</h2>
        {hasControls && (
          <input
            type="search"
            aria-label={w.searchJobs}
            placeholder={w.searchJobs}
            value={search ?? ''}
            onInput={event =>
              replaceRoute({ tab: 'jobs', filter, search: event.currentTarget.value })
            }
          />
        )}
      </div>
      {hasControls && (
        <div class="job-controls">
          <Filters counts={counts} />
          {last.current.data && <Paging page={last.current.data} />}
        </div>
      )}
      <Answer of={last.current}>
        {page => (
          <>
            {page.rows.length === 0 && (
              <p class="empty">{isNarrowed ? w.noMatch : w.noSchedules}</p>
            )}
            <Jobs page={page} canAct={session.canAct} />
            <Paging page={page} />
          </>
        )}
      </Answer>
    </section>
  );
}

function Filters({ counts }: Pick<JobPage, 'counts'>): JSX.Element {
  const { search, filter = 'all' } = route.value;
  const w = words.value;
  const problems = Object.keys({ ...counts, [filter]: 0 }).filter(one => !STATES.includes(one));
  return (
    <nav class="buttons" aria-label={w.filter}>
      {STATES.toSpliced(1, 0, ...problems.sort()).map(one => (
        <a
          key={one}
          class={problems.includes(one) ? 'tag warning' : 'tag'}
          href={href({ tab: 'jobs', search, filter: one })}
          aria-current={one === filter}
        >
          {Object.hasOwn(w.filters, one) ? w.filters[one] : visible(one)}{' '}
          <b>{count(Number(counts[one]) || 0)}</b>
        </a>
      ))}
    </nav>
  );
}

function Jobs({ page, canAct }: { page: JobPage; canAct: boolean }): JSX.Element {
  // Only one history is open, because each is polled.
  const [opened, setOpened] = useState<string | null>(null);
  const isBrief = page.rows.filter(job => job.problem !== null).length > EXPLAINED_MAX;
  return (
    <ul class="jobs">
      {page.rows.map(job => (
        <Job
          key={job.name}
          job={job}
          now={page.now}
          canAct={canAct}
          isBrief={isBrief}
          isOpen={job.name === opened}
          onToggle={() => setOpened(job.name === opened ? null : job.name)}
        />
      ))}
    </ul>
  );
}

function Paging({ page }: { readonly page: JobPage }): JSX.Element | null {
  const { rows, counts, offset, next } = page;
  const here = route.value;
  if (here.after === undefined && next === null) return null;
  const w = words.value;
  const total = counts[here.filter ?? 'all'] ?? 0;
  const link = (after: string | undefined, text: string) => (
    <a href={href({ ...here, after })} onClick={() => scrollTo(0, 0)}>
      {text}
    </a>
  );
  return (
    <p class="buttons paging">
      {rows.length > 0 && (
        <span class="soft">
          {w.range(count(offset + 1), count(offset + rows.length), count(total))}
        </span>
      )}
      {here.after !== undefined && link(undefined, w.firstPage)}
      {next !== null && link(next, w.nextPage)}
    </p>
  );
}
