// Paired rounds of Kontiki and a peer, as a table.

import { appendFileSync } from 'node:fs';
import { cpus, loadavg } from 'node:os';
import { basename } from 'node:path';

export interface Figure {
  readonly value: number;
  readonly isLessBetter?: boolean;
  /** The measurement was given up at `value`. */
  readonly isLowerBound?: boolean;
  readonly cpuUs?: number;
  readonly clientShare?: number;
}

/** By the title of the row. */
export type Figures = Record<string, Figure>;
export type Pair<T = Figures> = readonly [ours: T, theirs: T];
type Side = () => Promise<Figures>;

/** With this part of all processor time, the client limits a rate as much as the servers do. */
const LIMITING_SHARE = 0.45;

/**
 * Returns the rounds of each peer. The machine's speed drifts, so every second round runs in reverse order, and Kontiki runs
 * between its first two peers.
 */
export async function pairedRounds(
  count: number,
  [ours, ...peers]: readonly [Side, ...Side[]],
): Promise<Pair[][]> {
  console.log(describeMachine());
  const sides = peers.toSpliced(1, 0, ours);
  const rounds: Map<Side, Figures>[] = [];
  while (rounds.length < count) {
    console.error(`round ${rounds.length + 1} of ${count}`);
    const round = new Map<Side, Figures>();
    for (const side of rounds.length % 2 === 0 ? sides.toReversed() : sides)
      round.set(side, await side());
    rounds.push(round);
  }
  return peers.map(peer => rounds.map(round => [round.get(ours)!, round.get(peer)!]));
}

export function less(value: number): Figure {
  return { value, isLessBetter: true };
}

export function describeMachine(): string {
  return `Node ${process.version}, ${cpus().length} cores of ${cpus()[0]?.model}, load ${loadavg()[0]}`;
}

export function tableOf(peer: string, rounds: readonly Pair[]): string {
  keepRounds(peer, rounds);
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

/** Appends each row's values of all rounds to the file in `KONTIKI_BENCH_ROUNDS`, as lines of JSON. */
function keepRounds(peer: string, rounds: readonly Pair[]): void {
  const file = process.env['KONTIKI_BENCH_ROUNDS'];
  if (!file) return;
  const command = [basename(process.argv[1]!, '.ts'), ...process.argv.slice(2)].join(' ');
  const lines = rowsOf(rounds).map(([row, pairs]) => {
    const valuesOf = (side: 0 | 1) => pairs.map(pair => Number(pair[side].value.toPrecision(4)));
    return JSON.stringify({ row, peer, ours: valuesOf(0), theirs: valuesOf(1) });
  });
  const head = JSON.stringify({ command, machine: describeMachine() });
  appendFileSync(file, `${[head, ...lines].join('\n')}\n`);
}

function cellsOf(pairs: readonly Pair<Figure>[]): string[] {
  if (pairs.flat().some(figure => figure.isLowerBound)) return boundedCellsOf(pairs);
  const ratioOf = ([a, b]: Pair<Figure>) => a.value / b.value;
  const sorted = pairs.toSorted((a, b) => ratioOf(a) - ratioOf(b));
  const ratios = sorted.map(ratioOf);
  // The figures are those of the round or the two rounds with the median ratio, so their quotient is that ratio.
  const middle = [sorted[(sorted.length - 1) >> 1]!, sorted[sorted.length >> 1]!] as const;
  const figureOf = (side: 0 | 1) => Math.sqrt(middle[0][side].value * middle[1][side].value);
  const ours = figureOf(0);
  const theirs = figureOf(1);
  const cpu = median(pairs.map(([a, b]) => a.cpuUs! / b.cpuUs!));
  return [
    ...[ours, theirs].map(rounded),
    (ours / theirs).toFixed(2),
    `${Math.min(...ratios).toFixed(2)} to ${Math.max(...ratios).toFixed(2)}`,
    Number.isNaN(cpu) ? '' : cpu.toFixed(2),
    remarkOn(pairs.map(([ours]) => ours)),
  ];
}

/** A lower bound gives no ratio, so each side shows its own median. */
function boundedCellsOf(pairs: readonly Pair<Figure>[]): string[] {
  const sides = [pairs.map(([ours]) => ours), pairs.map(([, theirs]) => theirs)];
  const medians = sides.map(figures => {
    const isBound = 2 * figures.filter(figure => figure.isLowerBound).length >= figures.length;
    return `${isBound ? 'more than ' : ''}${rounded(median(figures.map(({ value }) => value)))}`;
  });
  return [...medians, '', '', '', remarkOn(sides[0]!)];
}

function rounded(value: number): string {
  return Number(value.toPrecision(3)).toLocaleString('en');
}

function remarkOn(ours: readonly Figure[]): string {
  if (ours[0]!.isLessBetter) return 'less is better';
  const share = median(ours.map(({ clientShare = 0 }) => clientShare));
  return share < LIMITING_SHARE ? '' : `client limits (${Math.round(100 * share)} %)`;
}
