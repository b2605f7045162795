import type { JSX } from 'preact';
import type { Problem } from '../../src/shared/console/api.ts';
import { consoleUrl } from './api.ts';
import { visible } from './bytes.ts';
import { words } from './language.ts';
import { Command } from './parts.tsx';
import { href } from './route.ts';
import type { AdviceKind } from './words/en.ts';

const PROBLEMS_MAX = 20;

/** A service does not know the URL under which the user reaches it, so its commands have a placeholder. */
export function withUrl(command: string): string {
  const quoted = /^[\w:/.-]+$/.test(consoleUrl)
    ? consoleUrl
    : `'${consoleUrl.replaceAll("'", '%27')}'`;
  return command.replace(/ --url URL$|(?<=^[a-z ]+) --url URL(?= -- )/, () => ` --url ${quoted}`);
}

/** The commands that reach a service through its console. */
const WITH_URL = /^kontiki (backup now|member|repair|replace|schedules|status)\b(?!.* --url )/;

/** Shows the parts between backticks as code. A detail may quote anything, so in it only commands count. */
function Prose(props: { text: string; kind: AdviceKind; isDetail?: boolean }): JSX.Element {
  const parts = props.text.split(props.isDetail ? /`(kontiki [^`]*)`/ : /`([^`]*)`/);
  const complete = (code: string) =>
    withUrl(props.kind !== 'server' && WITH_URL.test(code) ? `${code} --url URL` : code);
  return (
    <>{parts.map((part, i) => (i % 2 === 0 ? part : <code key={i}>{complete(part)}</code>))}</>
  );
}

/** The error of a job is the program's own text. */
function detailOf({ name, detail, count }: Problem): string {
  return name === 'JOB_FAILING' && count === undefined ? detail : words.value.detail(detail);
}

interface CardProps {
  readonly problem: Problem;
  readonly kind: AdviceKind;
  /** Links the problem of a job, or of a group, to the list of jobs. */
  readonly hasLink?: boolean;
}

export function Problems(props: {
  readonly problems: readonly Problem[];
  readonly kind: AdviceKind;
}): JSX.Element | null {
  const { problems, kind } = props;
  const w = words.value;
  if (problems.length === 0) return null;
  return (
    <section aria-labelledby="problems">
      <h2 id="problems">{w.problems}</h2>
      <div class="problems">
        {problems.slice(0, PROBLEMS_MAX).map((problem, i) => (
          <ProblemCard key={i} problem={problem} kind={kind} hasLink />
        ))}
      </div>
      {problems.length > PROBLEMS_MAX && (
        <p class="soft">{w.cutOff(PROBLEMS_MAX, problems.length)}</p>
      )}
    </section>
  );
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
        <Prose text={(count !== undefined && w.groups[name]) || meaning} kind={props.kind} />{' '}
        {props.hasLink && name in w.groups && (
          <a href={href({ tab: 'jobs', filter: name, search: subject || undefined })}>
            {count === undefined ? w.showJob : w.showJobs}
          </a>
        )}
      </p>
      {detail !== '' && (
        <p class="detail">
          <Prose text={visible(detailOf(props.problem), true)} kind={props.kind} isDetail />
        </p>
      )}
      <p class="soft">
        <Prose text={advice} kind={props.kind} />
      </p>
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
