// Prometheus' text format.

import type { Histogram } from './histogram.ts';

type Kind = 'counter' | 'gauge' | 'histogram';
export type Labels = Readonly<Record<string, string>>;

export class MetricsText {
  readonly #lines: string[] = [];

  metric(name: string, kind: Kind, help: string, samples: readonly [Labels, number][]): void {
    this.#lines.push(`# HELP ${name} ${help}`, `# TYPE ${name} ${kind}`);
    for (const [labels, value] of samples) this.#sample(name, labels, value);
  }

  one(name: string, kind: Kind, help: string, value: number): void {
    this.metric(name, kind, help, [[{}, value]]);
  }

  histograms(name: string, help: string, all: readonly [Labels, Histogram][]): void {
    this.metric(name, 'histogram', help, []);
    for (const [labels, { bounds, counts, seconds }] of all) {
      let count = 0;
      for (const [i, bound] of bounds.entries()) {
        count += counts[i]!;
        this.#sample(`${name}_bucket`, { ...labels, le: numberText(bound) }, count);
      }
      this.#sample(`${name}_sum`, labels, seconds);
      this.#sample(`${name}_count`, labels, count);
    }
  }

  toString(): string {
    return `${this.#lines.join('\n')}\n`;
  }

  #sample(name: string, labels: Labels, value: number): void {
    const pairs = Object.entries(labels).map(([key, text]) => `${key}=${JSON.stringify(text)}`);
    this.#lines.push(
      `${name}${pairs.length > 0 ? `{${pairs.join(',')}}` : ''} ${numberText(value)}`,
    );
  }
}

function numberText(value: number): string {
  return value === Number.POSITIVE_INFINITY ? '+Inf' : String(value);
}
