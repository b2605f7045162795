import type { JSX } from 'preact';
import type { Problem, Session } from '../../src/shared/console/api.ts';
import { consoleUrl } from './api.ts';
import { visible } from './bytes.ts';
import { words } from './language.ts';
import { Command } from './parts.tsx';
import { href } from './route.ts';

/** A service does not know the URL under which the user reaches it, so its commands have a placeholder. */
function withUrl(command: string): string {
  const quoted = /^[\w:/.-]+$/.test(consoleUrl)
    ? consoleUrl
    : `'${consoleUrl.replaceAll("'", '%27')}'`;
  return command.replace(/ --url URL$|(?<=^[a-z ]+) --url URL(?= -- )/, () => ` --url ${quoted}`);
}

interface CardProps {
  readonly problem: Problem;
  readonly kind: Session['kind'];
  /** Links the problem of a job, or of a group, to the list of jobs. */
  readonly hasLink?: boolean;
}

export function ProblemCard(props: CardProps): JSX.Element {
  const { name, severity, subject, peer, detail, command, count } = props.problem;
  const w = words.value;
  const { meaning, advice } = w.explain(props.problem, props.kind);
  const title = peer === undefined ? subject : `${subject} → ${peer}`;
  return (
    <div class={`problem ${severity}`}>
      <p class="problem-name">
        <span class="hidden">{w.severity[severity]}: </span>
        <code>{name}</code> <b>{count === undefined ? visible(title) : w.jobCount(count)}</b>
      </p>
      <p>
        {(count !== undefined && w.groups[name]) || meaning}{' '}
        {props.hasLink && name in w.groups && (
          <a href={href({ tab: 'jobs', filter: name, search: subject || undefined })}>
            {count === undefined ? w.showJob : w.showJobs}
          </a>
        )}
      </p>
      {detail !== '' && <p class="detail">{visible(detail, true)}</p>}
      <p class="soft">{advice}</p>
      {command !== null && <Command text={withUrl(command)} />}
    </div>
  );
}

export function ProblemLine({ problem }: { readonly problem: Problem }): JSX.Element {
  return (
    <div class={`problem brief ${problem.severity}`}>
      <p class="problem-name">
        <code>{problem.name}</code>{' '}
        {(problem.name === 'JOB_FAILING' && visible(problem.detail)) ||
          words.value.explain(problem, 'library').meaning}
      </p>
    </div>
  );
}
