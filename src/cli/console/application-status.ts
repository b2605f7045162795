// The application of `kontiki run` in the output of `kontiki status`.

import type { ApplicationNode, ApplicationStatus } from '../../shared/console/api.ts';
import { formatTable, printable } from '../terminal/table.ts';
import { formatBytes, formatCount } from '../terminal/values.ts';
import { formatAge } from './listing.ts';

/** During an upgrade, the console may be that of a release which reports only these. */
type Status = Pick<ApplicationStatus, 'active' | 'release' | 'lastFailure'> &
  Partial<ApplicationStatus>;

const UNREADY = {
  cluster: 'its node has a problem',
  stopping: 'it stops',
  port: "can't reach the active node",
  untried: 'its release has not served yet',
  failed: 'its release has failed',
};

/** The application's status as `name=value` fields. They never have its output, because scripts log them. */
export function applicationFields(status: Status): string[] {
  const { active, release, start, lastFailure: last } = status;
  return [
    `active=${active ?? '-'}`,
    `release=${release || '-'}`,
    ...(last === null ? [] : [`failed-on=${last.node}`, `exit-code=${last.exitCode ?? '-'}`]),
    ...(start ? [`starting=${start.release || '-'}`] : []),
    ...failuresOf(status).map(one => `failure=${one.release || '-'}: ${one.reason}`),
  ];
}

/** The status without the application's output, for JSON, which scripts log too. */
export function withoutOutput(status: Status): Status {
  return JSON.parse(JSON.stringify(status, (key, value) => (key === 'output' ? undefined : value)));
}

export function formatApplication(status: Status, now: number): string {
  const { active, since, release, start, nodes, backups, traffic } = status;
  const age = (at: number) => formatAge(Math.max(0, now - at));
  const where = active === null ? 'serves on no node' : `active on ${active}${releaseOf(release)}`;
  const restorable = backups?.restorableAt
    ? `restorable up to ${new Date(backups.restorableAt).toISOString()}, ${age(backups.restorableAt)} ago`
    : 'no time can be restored yet, or none is confirmed';
  const lines = [
    `Application: ${where}${since ? `, for ${age(since)}` : ''}`,
    ...(start
      ? [
          `Starting: for ${age(start.since)} on ${start.node}${releaseOf(start.release)}${start.answer ? `: ${start.answer.text}` : ''}`,
          ...indented(start.output),
        ]
      : []),
    ...failuresOf(status).flatMap(one => [
      `Last failure: ${age(one.at)} ago on ${one.node}${releaseOf(one.release)}${one.count > 1 ? ` (${one.count} in all)` : ''}: ${one.reason}`,
      ...indented(one.output ?? []),
    ]),
    ...(backups === undefined ? [] : [`Backups: ${backups ? restorable : 'no location is set'}`]),
    ...(traffic ? [trafficLine(traffic)] : []),
  ];
  const paths = (traffic?.paths ?? []).map(({ path, batches, bytes }) => [
    formatCount(batches),
    formatBytes(bytes),
    printable(path),
  ]);
  const tables = [
    nodes && formatTable(['NODE', 'ROLE', 'RELEASE', 'FREE', 'READY'], nodes.map(cellsOf)),
    paths.length > 0 &&
      formatTable(
        ['BATCHES', 'BYTES', 'FILES THAT WERE REPLICATED MOST, WITHOUT DATABASES'],
        paths,
      ),
  ];
  return [lines.map(line => `${printable(line)}\n`).join(''), ...tables].filter(Boolean).join('\n');
}

function failuresOf({ failures, lastFailure }: Status): ApplicationStatus['failures'] {
  return failures ?? (lastFailure === null ? [] : [{ ...lastFailure, count: 1, output: null }]);
}

function releaseOf(name: string | null): string {
  return name ? `, release ${name}` : '';
}

function indented(output: readonly string[]): string[] {
  return output.map(line => `  | ${line.replaceAll('\t', '  ')}`);
}

function trafficLine(traffic: ApplicationStatus['traffic']): string {
  const { requests, held, waiting, refused, failed, batches, answers, waitMs } = traffic;
  const counts = Object.entries({ requests, held, 'held now': waiting, refused, failed, batches });
  const wait =
    answers === 0 ? '' : `, mean wait for replication ${(waitMs / answers).toFixed(1)} ms`;
  return `Last minute: ${counts.map(([name, n]) => `${name} ${formatCount(n)}`).join(', ')}${wait}`;
}

function cellsOf(node: ApplicationNode): string[] {
  const { name, role, release, isReady, unready, freeBytes, lacksRoom } = node;
  const free = freeBytes === null ? '-' : formatBytes(freeBytes);
  return [
    name,
    role,
    release || '-',
    lacksRoom ? `${free}, too little` : free,
    isReady === null ? '-' : isReady ? 'yes' : `no: ${UNREADY[unready!] ?? unready}`,
  ].map(printable);
}
