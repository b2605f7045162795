// Formats the metrics of nodes in the OpenMetrics text format.

import type { ApplicationStatus } from '../../../shared/health/application.ts';
import { HEALTH_METRIC, levelsOf } from '../../../shared/health/metric.ts';
import { type Labels, MetricsText } from '../../../shared/health/metrics-text.ts';
import type { AnyStateMachine } from '../interfaces/state-machine.ts';
import { APPLICATION_METRICS } from '../observed/application-reporter.ts';
import { type Definition, METRICS, SCHEDULE_METRICS } from '../observed/metrics.ts';
import type { KontikiNode } from './node.ts';

/** The media type of openMetrics(). */
export const OPEN_METRICS_TYPE = 'application/openmetrics-text; version=1.0.0; charset=utf-8';

/** Formats the metrics of one or more nodes of this process in the text format that Prometheus scrapes. */
export function openMetrics<M extends AnyStateMachine>(
  ...nodes: readonly KontikiNode<M>[]
): string {
  const text = new MetricsText('openMetrics');
  const own = nodes.map(node => ({ labels: { node: `${node.id}` }, values: node.metrics() }));
  addFamilies(text, 'kontiki_node', METRICS, own);
  const levels = nodes.flatMap(node =>
    levelsOf('library', node.health().problems).map(([problem, level]): [Labels, number] => [
      { node: `${node.id}`, problem },
      level,
    ]),
  );
  text.metric(HEALTH_METRIC.name, 'gauge', HEALTH_METRIC.help, levels);
  const schedules = nodes.flatMap(node =>
    node.scheduleMetrics().map(({ schedule, ...values }) => {
      return { labels: { node: `${node.id}`, schedule }, values };
    }),
  );
  if (schedules.length > 0) addFamilies(text, 'kontiki_schedule', SCHEDULE_METRICS, schedules);
  for (const node of nodes) {
    // A process has at most one node with an application. The node of an older copy of the package has no port for it.
    const totals = node.applicationPort?.application?.reporter.totals;
    if (totals === undefined) continue;
    const values = { ...totals, waitSeconds: totals.waitMs / 1000 };
    const series = [{ labels: { node: `${node.id}` }, values }];
    addFamilies(text, 'kontiki_application', APPLICATION_METRICS, series);
    addApplication(text, `${node.id}`, node.inspector.clusterReport().application!);
  }
  return text.toString();
}

/** The metrics need no secret, so they get no reason, output or path. */
function addApplication(text: MetricsText, node: string, status: ApplicationStatus): void {
  const { active, release, lastFailure: last } = status;
  text.metric(
    'kontiki_application_serving',
    'gauge',
    'Whether the application serves on some node.',
    [[{ node, active: active ?? '', release: release ?? '' }, Number(active !== null)]],
  );
  if (last === null) return;
  const failure = {
    failed_on: last.node,
    release: last.release,
    exit_code: `${last.exitCode ?? ''}`,
  };
  text.metric(
    'kontiki_application_last_failure_timestamp_seconds',
    'gauge',
    'The time of the last failed start or run of the application.',
    [[{ node, ...failure }, last.at / 1000]],
  );
}

function addFamilies(
  text: MetricsText,
  prefix: string,
  definitions: Readonly<Record<string, Definition>>,
  series: readonly { readonly labels: Labels; readonly values: Readonly<Record<string, number>> }[],
): void {
  for (const [key, [kind, name, help]] of Object.entries(definitions)) {
    const samples = series.map(({ labels, values }): [Labels, number] => [labels, values[key]!]);
    text.metric(`${prefix}_${name}`, kind, help, samples);
  }
}
