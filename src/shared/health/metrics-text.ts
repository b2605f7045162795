// The two text formats that Prometheus scrapes: its own, which the server writes as etcd does, and OpenMetrics.

type Kind = 'counter' | 'gauge' | 'histogram';
export type Labels = Readonly<Record<string, string>>;

interface Buckets {
  readonly bounds: readonly number[];
  /** The count of each bucket, not cumulative. */
  readonly counts: readonly number[];
  readonly seconds: number;
}

export class MetricsText {
  readonly #lines: string[] = [];
  readonly #isOpenMetrics: boolean;

  constructor(format: 'prometheus' | 'openMetrics' = 'prometheus') {
    this.#isOpenMetrics = format === 'openMetrics';
  }

  /** In OpenMetrics, the samples of a counter get `_total` after the name. */
  metric(name: string, kind: Kind, help: string, samples: readonly [Labels, number][]): void {
    const head = [`# HELP ${name} ${help}`, `# TYPE ${name} ${kind}`];
    this.#lines.push(...(this.#isOpenMetrics ? head.reverse() : head));
    const sampleName = this.#isOpenMetrics && kind === 'counter' ? `${name}_total` : name;
    for (const [labels, value] of samples) this.#sample(sampleName, labels, value);
  }

  one(name: string, kind: Kind, help: string, value: number): void {
    this.metric(name, kind, help, [[{}, value]]);
  }

  histograms(name: string, help: string, all: readonly [Labels, Buckets][]): void {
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
    return `${this.#lines.join('\n')}\n${this.#isOpenMetrics ? '# EOF\n' : ''}`;
  }

  #sample(name: string, labels: Labels, value: number): void {
    const pairs = Object.entries(labels).map(([key, text]) => `${key}=${quoted(text)}`);
    this.#lines.push(
      `${name}${pairs.length > 0 ? `{${pairs.join(',')}}` : ''} ${numberText(value)}`,
    );
  }
}

function quoted(label: string): string {
  return `"${label.replace(/[\\"]/g, '\\$&').replaceAll('\n', '\\n')}"`;
}

function numberText(value: number): string {
  return value === Number.POSITIVE_INFINITY ? '+Inf' : String(value);
}
