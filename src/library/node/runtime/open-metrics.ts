// Formats the metrics of nodes in the OpenMetrics text format.

import { HEALTH_METRIC, levelsOf } from '../../../shared/health/metric.ts';
import type { AnyStateMachine } from '../interfaces/state-machine.ts';
import { type Definition, METRICS, SCHEDULE_METRICS } from '../observed/metrics.ts';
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
      const label = schedule.replace(/[\\"]/g, '\\$&').replaceAll('\n', '\\n');
      return { labels: `node="${node.id}",schedule="${label}"`, values };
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
  ];
  return `${[...lines, '# EOF'].join('\n')}\n`;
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
