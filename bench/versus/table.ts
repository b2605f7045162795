// Paired rounds of Kontiki and a peer, as a table.

import { cpus, loadavg } from 'node:os';

export interface Figure {
  readonly value: number;
  readonly isLessBetter?: boolean;
  readonly cpuUs?: number;
  readonly clientShare?: number;
}

/** By the title of the row. */
export type Figures = Record<string, Figure>;
export type Pair<T = Figures> = readonly [ours: T, theirs: T];

/** With this part of all processor time, the client limits a rate as much as the servers do. */
const LIMITING_SHARE = 0.45;

/** Each side begins every second round, since the machine's speed drifts. */
export async function pairedRounds(
  count: number,
  [ours, theirs]: Pair<() => Promise<Figures>>,
): Promise<Pair[]> {
  console.log(
    `Node ${process.version}, ${cpus().length} cores of ${cpus()[0]?.model}, load ${loadavg()[0]}`,
  );
  const pairs: Pair[] = [];
  while (pairs.length < count) {
    console.error(`round ${pairs.length + 1} of ${count}`);
    const first = pairs.length % 2 === 0 ? null : await theirs();
    pairs.push([await ours(), first ?? (await theirs())]);
  }
  return pairs;
}

export function tableOf(peer: string, rounds: readonly Pair[]): string {
  const head = `| | Kontiki | ${peer} | ratio | range | ratio of processor time | |`;
  const lines = rowsOf(rounds).map(
    ([title, pairs]) => `| ${title} | ${cellsOf(pairs).join(' | ')} |`,
  );
  return [head, '|---|--:|--:|--:|--:|--:|---|', ...lines].join('\n');
}

export function rowsOf(rounds: readonly Pair[]): [title: string, pairs: Pair<Figure>[]][] {
  return Object.keys(rounds[0]![0]).map(title => [
    title,
    rounds.map(([a, b]) => [a[title]!, b[title]!]),
  ]);
}

export function median(values: readonly number[]): number {
  const sorted = values.toSorted((a, b) => a - b);
  return (sorted[(sorted.length - 1) >> 1]! + sorted[sorted.length >> 1]!) / 2;
}

export function positive(flag: string, text: string): number {
  if (Number(text) > 0) return Number(text);
  console.error(`--${flag} is a number above 0, not ${JSON.stringify(text)}.`);
  process.exit(64);
}

function cellsOf(pairs: readonly Pair<Figure>[]): string[] {
  const ratioOf = ([a, b]: Pair<Figure>) => a.value / b.value;
  const sorted = pairs.toSorted((a, b) => ratioOf(a) - ratioOf(b));
  const ratios = sorted.map(ratioOf);
  // The figures are those of the round or the two rounds with the median ratio, so their quotient is that ratio.
  const middle = [sorted[(sorted.length - 1) >> 1]!, sorted[sorted.length >> 1]!] as const;
  const figureOf = (side: 0 | 1) => Math.sqrt(middle[0][side].value * middle[1][side].value);
  const [ours, theirs] = [figureOf(0), figureOf(1)];
  const cpu = median(pairs.map(([a, b]) => a.cpuUs! / b.cpuUs!));
  return [
    ...[ours, theirs].map(figure => Number(figure.toPrecision(3)).toLocaleString('en')),
    (ours / theirs).toFixed(2),
    `${Math.min(...ratios).toFixed(2)} to ${Math.max(...ratios).toFixed(2)}`,
    Number.isNaN(cpu) ? '' : cpu.toFixed(2),
    remarkOn(pairs.map(([ours]) => ours)),
  ];
}

function remarkOn(ours: readonly Figure[]): string {
  if (ours[0]!.isLessBetter) return 'less is better';
  const share = median(ours.map(({ clientShare = 0 }) => clientShare));
  return share < LIMITING_SHARE ? '' : `client limits (${Math.round(100 * share)} %)`;
}
