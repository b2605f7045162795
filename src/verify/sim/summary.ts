// Formats the summary of a sweep.

import { PROPERTIES } from './oracles/properties.ts';
import type { SweepSummary } from './sweep.ts';

const LABEL = 20;
const LINE = 100;
const COUNT = 13;

/** Formats the summary of a sweep. The caller measures `cpuMinutes`. */
export function summaryText(summary: SweepSummary, cpuMinutes: number): string {
  const hours = summary.simulatedMs / 3_600_000;
  const perMinute = cpuMinutes > 0 ? hours / cpuMinutes : 0;
  const perSecond = cpuMinutes > 0 ? summary.events / (60 * cpuMinutes) : 0;
  const { seeds, twice, events, operations, acknowledged, elections } = summary;
  const faults = total(summary.faults);
  const checks = total(summary.checks);
  const rows: readonly (readonly [string, string, Readonly<Record<string, number>>?])[] = [
    ['seeds run', `${count(seeds)}, ${count(twice)} of them twice with the same hash`],
    ['simulated', `${hours.toFixed(2)} cluster-hours, ${perMinute.toFixed(1)} a CPU-minute`],
    ['events', `${count(events)}, ${count(Math.round(perSecond))} a CPU-second`],
    ['operations', `${count(operations)}, ${count(acknowledged)} acknowledged`],
    ['elections', count(elections)],
    ['faults', count(faults), summary.faults],
    ['invariants checked', [`${count(checks)} times`, ...checkLines(summary.checks)].join('\n')],
    ['seen', '', summary.marks],
    ['failures', count(summary.failures.length)],
  ];
  return rows.map(([name, text, counts]) => row(name, text, counts ?? {})).join('\n');
}

/** One row for each invariant: its id, the number of its checks, and what it says. */
function checkLines(checks: Readonly<Record<string, number>>): string[] {
  const sentences: Readonly<Record<string, string>> = PROPERTIES;
  const indent = LABEL + COUNT + 2;
  const pieces = new RegExp(`\\S.{0,${LINE - indent - 1}}(?= |$)`, 'g');
  return Object.keys(checks)
    .sort()
    .map(id => {
      const sentence = (sentences[id]?.match(pieces) ?? []).join(`\n${' '.repeat(indent)}`);
      const times = count(checks[id]!).padStart(COUNT);
      return `${`  ${id}`.padEnd(LABEL)}${times}  ${sentence}`.trimEnd();
    });
}

function row(name: string, text: string, counts: Readonly<Record<string, number>>): string {
  const words = Object.entries(counts)
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([what, times]) => `${what} ${count(times)}`);
  const label = name.padEnd(LABEL);
  if (words.length === 0) return `${label}${text === '' ? 'nothing' : text}`;
  const lines = wrapped(words);
  if (text !== '') lines.unshift(text);
  return lines.map((line, i) => `${i === 0 ? label : ' '.repeat(LABEL)}${line}`).join('\n');
}

function wrapped(words: readonly string[]): string[] {
  const lines: string[] = [];
  let line = '';
  for (const word of words) {
    if (line !== '' && LABEL + line.length + word.length + 2 > LINE) {
      lines.push(`${line},`);
      line = '';
    }
    line = line === '' ? word : `${line}, ${word}`;
  }
  return [...lines, line];
}

function total(counts: Readonly<Record<string, number>>): number {
  return Object.values(counts).reduce((sum, times) => sum + times, 0);
}

function count(value: number): string {
  return String(value).replace(/\B(?=(\d{3})+$)/g, ',');
}
