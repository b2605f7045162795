// The page of `kontiki run` below its summary: problems, the application and its start, nodes, failures and traffic.

import type { ComponentChildren, JSX } from 'preact';
import type {
  ApplicationNode,
  ApplicationStart,
  ApplicationStatus,
  ClusterReport,
  ProblemName,
} from '../../src/shared/console/api.ts';
import { visible } from './bytes.ts';
import { clockTime, count, duration, roughDuration, size, words } from './language.ts';
import { Command, Table } from './parts.tsx';
import { Problems, withUrl } from './problem.tsx';
import { Steady } from './steady.tsx';

interface Props {
  readonly report: ClusterReport;
  readonly status: ApplicationStatus;
}

interface PresentProps extends Props {
  /** The node no longer confirms the report, so the page does not say which node is active. */
  readonly isOld: boolean;
}

/** The headline of a cluster with an application. */
export function applicationSentence(report: ClusterReport, status: ApplicationStatus): string {
  const w = words.value;
  const cause = report.problems[0]?.name;
  if (cause === 'NO_QUORUM') return w.application.noQuorum(report.votersUp, report.voters);
  if (cause === 'APPLICATION_DOWN') return w.application.down(status.start ?? {});
  const works = report.state === 'healthy' || report.state === 'fragile';
  if (!works) return w.sentence(report);
  const hasNoSpare = cause === 'MEMBER_UNREACHABLE' && report.canLose === 0;
  return w.application.serves(report) + (hasNoSpare ? w.application.noSpare : '');
}

export function ApplicationPage(props: Omit<PresentProps, 'status'>): JSX.Element | null {
  const { report } = props;
  const status = report.application;
  if (status === undefined) return null;
  const has = (wanted: ProblemName) => report.problems.some(({ name }) => name === wanted);
  // The start, or the lack of a quorum, says more than that problem.
  const isExplained = status.start !== null || has('NO_QUORUM');
  const isFailing = has('RELEASE_FAILED') || has('APPLICATION_CRASHING');
  // An application that keeps crashing changes most sections every few seconds.
  const steady = (content: ComponentChildren) => <Steady holds={isFailing}>{content}</Steady>;
  const failures = steady(<Failures {...props} status={status} />);
  const problems = report.problems
    .filter(({ name }) => name !== 'APPLICATION_DOWN' || !isExplained)
    // It comes and goes, so it follows the problems that stay.
    .toSorted(
      (a, b) => Number(a.name === 'APPLICATION_DOWN') - Number(b.name === 'APPLICATION_DOWN'),
    )
    // This page has all that the command would show.
    .map(one => (one.command?.startsWith('kontiki status') ? { ...one, command: null } : one));
  const start = status.start && (
    <Start start={status.start} previous={status.release} now={report.now} />
  );
  return (
    <>
      {steady(
        <>
          {!isFailing && start}
          <Problems problems={problems} kind="run" />
          {isFailing && start}
        </>,
      )}
      {isFailing && failures}
      {steady(<Overview {...props} status={status} />)}
      {steady(<Nodes {...props} status={status} />)}
      {!isFailing && failures}
      <Traffic report={report} status={status} />
    </>
  );
}

function Section(props: { id: string; title: string; children: ComponentChildren }): JSX.Element {
  return (
    <section class={props.id} aria-labelledby={props.id}>
      <h2 id={props.id}>{props.title}</h2>
      {props.children}
    </section>
  );
}

function Fact(props: {
  readonly label: string;
  readonly value: string | null;
  readonly notes?: readonly (string | null | false)[];
  readonly isBad?: boolean;
}): JSX.Element {
  return (
    <div>
      <dt class="label">{props.label}</dt>
      <dd class={props.isBad ? 'bad' : ''}>{props.value ?? '–'}</dd>
      {props.notes?.filter(Boolean).map((note, i) => (
        <dd key={i} class="soft small">
          {note}
        </dd>
      ))}
    </div>
  );
}

/** The nodes' clocks may differ a little, so no time is shown as being in the future. */
function ago(at: number, now: number): string {
  return words.value.ago(roughDuration(now - at));
}

/** The time has the form and the precision that an export needs. */
function Backups({ report, status, isOld }: PresentProps): JSX.Element {
  const w = words.value.application;
  const { backups, active } = status;
  const at = backups?.restorableAt ?? null;
  const fails = report.problems.some(({ name }) => name === 'BACKUP_FAILING');
  const fact = (value: string, ...notes: (string | false)[]) => (
    <Fact
      label={w.backups}
      value={value}
      notes={[...notes, fails && w.backupFails]}
      isBad={fails}
    />
  );
  if (at !== null) {
    const follows = !fails && !isOld && active !== null;
    return fact(new Date(at).toISOString(), ago(at, report.now), follows && w.backupFollows);
  }
  if (backups === null) return fact(w.noLocation, w.setLocation);
  if (fails) return fact(w.noTime);
  return report.leader === null ? fact(w.unknown, w.waitsForPeers) : fact(w.noBackupYet);
}

function Overview(props: PresentProps): JSX.Element {
  const w = words.value.application;
  const { report, status, isOld } = props;
  const { active, release } = status;
  const since = isOld ? null : status.since;
  return (
    <Section id="application" title={w.title}>
      <dl class="facts card">
        <Fact
          label={w.active}
          value={isOld ? w.unknown : visible(active ?? w.none)}
          isBad={active === null}
        />
        <Fact
          label={active === null || isOld ? w.lastRelease : w.release}
          value={release ? visible(release) : null}
        />
        <Fact
          label={w.since}
          value={since === null ? null : clockTime(since)}
          notes={[since !== null && ago(since, report.now)]}
        />
        <Backups {...props} />
      </dl>
    </Section>
  );
}

function Start(props: {
  start: ApplicationStart;
  previous: string | null;
  now: number;
}): JSX.Element {
  const w = words.value.application;
  const { start, previous, now } = props;
  const { release, node, since, step, answer, limitMs, output } = start;
  return (
    <section class="start problem critical" aria-labelledby="start">
      <h2 id="start">{visible(w.starting(release, node, roughDuration(now - since)))}</h2>
      <p class="strong">{answer?.status ? w.readyAnswers(answer.status) : w.steps[step]}</p>
      {answer && <p class="detail">{visible(words.value.detail(answer.text))}</p>}
      {step !== 'preparing' && <Output lines={output} />}
      <p class="soft">
        {w.startLimit(roughDuration(limitMs))}{' '}
        {previous && previous !== release && visible(w.endStart(node, previous))}
      </p>
    </section>
  );
}

function Output({ lines }: { lines: readonly string[] | null }): JSX.Element {
  const w = words.value.application;
  if (!lines?.length) return <p class="soft small">{lines ? w.noOutput : w.outputGone}</p>;
  return (
    <figure class="output">
      <figcaption class="label">{w.output}</figcaption>
      <pre class="detail">{visible(lines.join('\n'), true)}</pre>
    </figure>
  );
}

function Nodes(props: PresentProps): JSX.Element {
  const { status, isOld } = props;
  const { node, role, application: w } = words.value;
  const nodes = status.nodes.toSorted((a, b) =>
    a.name.localeCompare(b.name, 'en', { numeric: true }),
  );
  const successor = nodes.find(
    one =>
      one.role === 'standby' && one.isReady && one.release === status.release && !one.lacksRoom,
  );
  return (
    <Section id="nodes" title={w.nodes}>
      <div class="card">
        <Table
          label={w.nodes}
          columns={[node, role, w.release, w.ready, w.room]}
          rows={nodes.map(one => nodeCells(one, props))}
        />
        {!isOld && status.active !== null && successor !== undefined && (
          <div class="move">
            <p class="soft small">{w.move}</p>
            <Command
              text={withUrl(`kontiki transfer-leader ${argumentFor(successor)} --url URL`)}
            />
          </div>
        )}
      </div>
    </Section>
  );
}

/** A name that a shell would not take as one word is replaced by the id. */
function argumentFor({ id, name }: ApplicationNode): string {
  return /^\w[\w.:-]*$/.test(name) ? name : id;
}

function nodeCells(node: ApplicationNode, { report, status, isOld }: PresentProps) {
  const { self, members, now } = report;
  const { lastSeen, application: w } = words.value;
  const ageMs = members.find(({ id }) => id === node.id)?.statusAgeMs ?? null;
  const { id, name, role, release, isReady, unready, freeBytes, lacksRoom } = node;
  const tone = { active: 'good strong', unreachable: 'bad strong', standby: '' }[role as string];
  const cell = (text: string, note: string | null | false, className = '') => (
    <>
      <span class={className}>{text}</span>
      {note && <p class="soft small">{note}</p>}
    </>
  );
  const isOther = status.active !== null && release !== status.release;
  return [
    id,
    <>
      <b>{visible(name)}</b> {id === self && <span class="tag">{w.thisNode}</span>}
    </>,
    isOld
      ? w.unknown
      : cell(
          w.roles[role],
          role === 'unreachable' && ageMs !== null && lastSeen(ago(now - ageMs, now)),
          tone ?? 'busy strong',
        ),
    release ? cell(visible(release), isOther && w.otherRelease) : null,
    isReady === null || isOld
      ? null
      : cell(isReady ? w.yes : w.no, unready && w.unready[unready], isReady ? '' : 'bad strong'),
    freeBytes === null
      ? null
      : cell(size(freeBytes), lacksRoom && w.lacksRoom, lacksRoom ? 'bad strong' : ''),
  ] as const;
}

function Failures({ report, status, isOld }: PresentProps): JSX.Element {
  const w = words.value.application;
  const { failures, active } = status;
  const total = failures.reduce((sum, one) => sum + one.count, 0);
  return (
    <Section id="failures" title={total === 0 ? w.failures : `${w.failures} (${count(total)})`}>
      {total === 0 && <p class="empty">{w.noFailures}</p>}
      {failures.map(({ release, count, node, at, hasServed, reason, output }) => (
        <article key={release} class="failure card">
          <h3>
            {visible(w.failuresOf(release, count))}{' '}
            {!isOld && active !== null && release === status.release && (
              <span class="tag">{w.servesNow}</span>
            )}
          </h3>
          <p class="soft">
            {w.lastFailure(`${ago(at, report.now)} (${clockTime(at)})`, visible(node))}{' '}
            {hasServed !== undefined && (hasServed ? w.failedRun : w.failedStart)}
          </p>
          <p class="detail bad">{visible(words.value.detail(reason))}</p>
          <Output lines={output} />
        </article>
      ))}
    </Section>
  );
}

function Traffic({ report, status }: Props): JSX.Element {
  const w = words.value.application;
  const { requests, held, waiting, refused, failed, answers, waitMs, batches, paths } =
    status.traffic;
  const slows = (path: string) =>
    report.problems.some(({ name, subject }) => name === 'FILE_SLOWS_ANSWERS' && subject === path);
  return (
    <Section id="traffic" title={w.traffic}>
      <dl class="facts card">
        <Fact label={w.requests} value={count(requests)} />
        <Fact
          label={w.held}
          value={count(held)}
          notes={[w.waiting(count(waiting))]}
          isBad={waiting > 0 && status.active === null}
        />
        <Fact
          label={w.unanswered}
          value={count(refused + failed)}
          notes={[refused + failed > 0 && w.byStatus(count(refused), count(failed))]}
          isBad={refused + failed > 0}
        />
        <Fact
          label={w.wait}
          value={answers === 0 ? null : duration(waitMs / answers)}
          notes={[w.perAnswer]}
        />
        <Fact label={w.batches} value={count(batches)} notes={[w.ofWrites]} />
      </dl>
      {paths.length > 0 && (
        <div class="card">
          <h3>{w.paths}</h3>
          <p class="soft small">{w.withoutDatabases}</p>
          <Table
            label={w.paths}
            columns={[w.path, w.inBatches, w.bytes]}
            rows={paths.map(one => [
              one.path,
              <>
                <code>{visible(one.path)}</code>{' '}
                {slows(one.path) && <span class="tag warning">{w.slows}</span>}
              </>,
              count(one.batches),
              size(one.bytes),
            ])}
          />
        </div>
      )}
    </Section>
  );
}
