// The cluster page below its summary: problems, members, links and charts.

import type { JSX } from 'preact';
import type { ClusterReport, MemberRow } from '../../src/shared/console/api.ts';
import { visible } from './bytes.ts';
import { Charts } from './charts.tsx';
import { count, roughDuration, size, words } from './language.ts';
import { LinkMatrix, Ring } from './links.tsx';
import { Table } from './parts.tsx';
import { Problems } from './problem.tsx';
import type { AdviceKind } from './words/en.ts';

const RANKS = { leader: 0, follower: 0, candidate: 0, learner: 1, guest: 2 };

export function ClusterPage({
  report,
  kind,
  isOld,
}: {
  report: ClusterReport;
  kind: AdviceKind;
  isOld: boolean;
}): JSX.Element {
  const w = words.value;
  const members = report.members.toSorted(
    (a, b) =>
      RANKS[a.role] - RANKS[b.role] || a.name.localeCompare(b.name, 'en', { numeric: true }),
  );
  return (
    <>
      <Problems problems={report.problems} kind={kind} />
      <section aria-labelledby="members">
        <h2 id="members">{w.members}</h2>
        <div class="members card">
          <Ring members={members} term={report.term} />
          <Table
            label={w.members}
            columns={[w.member, w.role, w.lag, w.disk, w.memory, w.version, w.uptime]}
            rows={members.map(member => memberCells(member, report.self, isOld))}
          />
        </div>
      </section>
      <Statements report={report} kind="run" />
      <Statements report={report} kind="hold" />
      <div class="pair">
        {members.length > 1 && <LinkMatrix members={members} />}
        <Charts
          samples={report.samples}
          now={report.now}
          latencyTitle={kind === 'run' ? w.application.waitHere : w.latency}
        />
      </div>
    </>
  );
}

function Statements({
  report,
  kind,
}: {
  report: ClusterReport;
  kind: 'run' | 'hold';
}): JSX.Element | null {
  const w = words.value.statements;
  const statements = report.statements?.filter(one => one.kind === kind) ?? [];
  if (statements.length === 0) return null;
  return (
    <section aria-labelledby={`statements-${kind}`}>
      <h2 id={`statements-${kind}`}>{w[kind]}</h2>
      <div class="card">
        <Table
          label={w[kind]}
          columns={['SQL', w.totalMs, w.maxMs, w.calls]}
          rows={statements.map(one => [
            one.sql,
            <code key="sql">{visible(one.sql)}</code>,
            count(one.totalMs),
            count(one.maxMs),
            count(one.count),
          ])}
        />
      </div>
    </section>
  );
}

function memberCells(member: MemberRow, self: string, isOld: boolean) {
  const { id, name, address, role, isReachable, statusAgeMs, lag, version, uptimeMs } = member;
  const w = words.value;
  return [
    id,
    <>
      <b>{visible(name)}</b> {id === self && <span class="tag">{w.thisMember}</span>}
      <p class="soft small">{visible(address)}</p>
    </>,
    isReachable ? (
      <span class={role === 'leader' && !isOld ? 'strong' : ''}>
        {isOld ? w.formerly(w.roles[role]) : w.roles[role]}
      </span>
    ) : (
      <>
        <span class="bad strong">{w.unreachable}</span>
        {statusAgeMs !== null && (
          <p class="soft small">{w.lastSeen(w.ago(roughDuration(statusAgeMs)))}</p>
        )}
      </>
    ),
    lag === null || !isReachable ? null : count(lag),
    usage(member.diskBytes, member.diskLimitBytes),
    isReachable ? usage(member.memoryBytes, member.memoryLimitBytes) : null,
    version && visible(version),
    uptimeMs === null || !isReachable ? null : roughDuration(uptimeMs),
  ] as const;
}

function usage(bytes: number | null, limit: number | null): JSX.Element | null {
  if (bytes === null) return null;
  return (
    <>
      <span class={limit !== null && bytes >= 0.9 * limit ? 'bad strong' : ''}>{size(bytes)}</span>
      {limit !== null && <p class="soft small">{words.value.ofLimit(size(limit))}</p>}
    </>
  );
}
