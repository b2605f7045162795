// Formats the metrics of nodes in the OpenMetrics text format.

import { HEALTH_METRIC, levelsOf } from '../../../shared/health/metric.ts';
import type { ApplicationStatus } from '../../../shared/health/report.ts';
import type { AnyStateMachine } from '../interfaces/state-machine.ts';
import { type Definition, METRICS, SCHEDULE_METRICS } from '../observed/metrics.ts';
import { portOf } from './application-port.ts';
import type { KontikiNode } from './node.ts';

/** The media type of openMetrics(). */
export const OPEN_METRICS_TYPE = 'application/openmetrics-text; version=1.0.0; charset=utf-8';

/** Formats the metrics of one or more nodes of this process in the text format that Prometheus scrapes. */
export function openMetrics<M extends AnyStateMachine>(
  ...nodes: readonly KontikiNode<M>[]
): string {
  const own = nodes.map(node => ({ labels: `node="${node.id}"`, values: node.metrics() }));
  const schedules = nodes.flatMap(node =>
    node.scheduleMetrics().map(({ schedule, ...values }) => {
      return { labels: `node="${node.id}",schedule=${quoted(schedule)}`, values };
    }),
  );
  const { name, help } = HEALTH_METRIC;
  const levels = nodes.flatMap(node =>
    levelsOf('library', node.health().problems).map(
      ([problem, level]) => `${name}{node="${node.id}",problem="${problem}"} ${level}`,
    ),
  );
  const lines = [
    ...families('kontiki_node', METRICS, own),
    ...[`# TYPE ${name} gauge`, `# HELP ${name} ${help}`, ...levels],
    ...(schedules.length > 0 ? families('kontiki_schedule', SCHEDULE_METRICS, schedules) : []),
    ...nodes.flatMap(node => applicationLines(node.id, portOf(node)?.application?.status)),
  ];
  return `${[...lines, '# EOF'].join('\n')}\n`;
}

/** A process has at most one node with an application. The node of an older copy of the package has no port for it. */
function applicationLines(id: number, status: ApplicationStatus | undefined): string[] {
  if (status === undefined) return [];
  const { active, release, lastFailure: last } = status;
  const gauge = (name: string, help: string, labels: Record<string, string>, value: number) => {
    const pairs = Object.entries(labels).map(([label, text]) => `,${label}=${quoted(text)}`);
    return [
      `# TYPE ${name} gauge`,
      `# HELP ${name} ${help}`,
      `${name}{node="${id}"${pairs.join('')}} ${value}`,
    ];
  };
  const serving = { active: active ?? '', release: release ?? '' };
  const lines = gauge(
    'kontiki_application_serving',
    'Whether the application serves on some node.',
    serving,
    Number(active !== null),
  );
  if (last === null) return lines;
  const failure = {
    failed_on: last.node,
    release: last.release,
    exit_code: `${last.exitCode ?? ''}`,
  };
  const help = 'The time of the last failed start or run of the application.';
  return [
    ...lines,
    ...gauge('kontiki_application_last_failure_timestamp_seconds', help, failure, last.at / 1000),
  ];
}

function quoted(label: string): string {
  return `"${label.replace(/[\\"]/g, '\\$&').replaceAll('\n', '\\n')}"`;
}

function families(
  prefix: string,
  definitions: Readonly<Record<string, Definition>>,
  series: readonly { readonly labels: string; readonly values: Readonly<Record<string, number>> }[],
): string[] {
  return Object.entries(definitions).flatMap(([key, [kind, name, help]]) => {
    const family = `${prefix}_${name}`;
    const sample = kind === 'counter' ? `${family}_total` : family;
    const samples = series.map(({ labels, values }) => `${sample}{${labels}} ${values[key]}`);
    return [`# TYPE ${family} ${kind}`, `# HELP ${family} ${help}`, ...samples];
  });
}
