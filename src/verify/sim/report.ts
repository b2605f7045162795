// Formats a failed run as text: how to replay it, the violated property, the injected faults, and the last steps of all
// nodes side by side.

import type { TraceEvent } from '../../core/engine/raft/trace.ts';
import type { NodeId } from '../../core/engine/raft/types.ts';
import { PROPERTIES } from './oracles/properties.ts';
import type { FaultRecord, SimResult } from './types.ts';

export interface ReportOptions {
  /** Returns the command that replays a seed. */
  readonly command?: (seed: number) => string;
  /** The path of a trace file, for runs that the playground cannot replay from the seed. */
  readonly trace?: string | null;
  readonly rowsMax?: number;
  readonly faultsMax?: number;
}

const COLUMN = 30;

export function failureReport(result: SimResult, options: ReportOptions = {}): string {
  const { violation, seed, plan, stats } = result;
  const command = options.command ?? (n => `kontiki sim --seed ${n}`);
  const lines = [`seed ${seed}: ${violation === null ? 'nothing is broken' : 'VIOLATION'}`];
  if (violation !== null) {
    const meaning = (PROPERTIES as Record<string, string>)[violation.property] ?? '';
    lines.push(
      `  ${violation.property}: ${meaning}`,
      `  ${violation.message}`,
      `  at ${violation.timeMs.toFixed(3)} ms, event ${stats.events}`,
    );
  }
  lines.push(
    `  replay: ${command(seed)}`,
    ...watchLine(result, command(seed), options.trace ?? null),
    `  hash:   ${result.hash}`,
    `  ${plan.nodes} nodes; trouble: ${plan.classes.join(', ') || 'none'}`,
    ...faultLines(result.faults, options.faultsMax ?? 30),
    ...columns(result, options.rowsMax ?? 40),
    ...(result.log === undefined ? [] : ['', 'the end of the log', ...result.log]),
  );
  return lines.join('\n');
}

/** The playground cannot run a user's state machine, so it gets such a run as a trace file. */
function watchLine({ stack, log }: SimResult, command: string, trace: string | null): string[] {
  if (log !== undefined) return [`  log:    ${command} --trace FILE`];
  if (stack !== 'own') return [`  watch:  ${command} --open`];
  return trace === null ? [] : [`  watch:  npx kontiki playground, and drop ${trace} on the page`];
}

function faultLines(faults: readonly FaultRecord[], max: number): string[] {
  if (faults.length === 0) return ['', 'no faults'];
  const shown = faults.slice(-max);
  const left = faults.length - shown.length;
  const title = left > 0 ? `the last ${shown.length} of ${faults.length} faults` : 'faults';
  return [
    '',
    title,
    ...shown.map(({ number, timeMs, class: name, what }) => {
      return `  ${timeMs.toFixed(0).padStart(9)} ms  #${number} ${name}: ${what}`;
    }),
  ];
}

/** Formats the trace with one column per node and one row per step. */
export function columns(result: Pick<SimResult, 'trace'>, rowsMax: number): string[] {
  const rows = result.trace.filter(({ event }) => isWorthARow(event)).slice(-rowsMax);
  if (rows.length === 0) return [];
  const nodes = [...new Set(rows.map(({ event }) => event.node))].sort((a, b) => a - b);
  const head = nodes.map(id => `node ${id}`.padEnd(COLUMN)).join(' ');
  return [
    '',
    `${'ms'.padStart(11)}  ${head}`.trimEnd(),
    ...rows.map(({ timeMs, event }) => row(timeMs, event, nodes)),
  ];
}

function row(timeMs: number, event: TraceEvent, nodes: readonly NodeId[]): string {
  const before = ' '.repeat(nodes.indexOf(event.node) * (COLUMN + 1));
  return `${timeMs.toFixed(3).padStart(11)}  ${before}${describe(event)}`;
}

/** Ticks and heartbeats that change nothing would fill every page. */
function isWorthARow({ was, now, rules, input }: TraceEvent): boolean {
  if (input === 'tick' || input === 'applied' || input === 'persisted') {
    return was.role !== now.role || was.term !== now.term || was.commitIndex !== now.commitIndex;
  }
  const same = was.last.index === now.last.index && was.commitIndex === now.commitIndex;
  return !same || was.role !== now.role || was.term !== now.term || rules.length > 0;
}

function describe({ input, from, was, now, rules }: TraceEvent): string {
  const source = from === 0 ? input : `${input.replace('receive ', '')} of ${from}`;
  const role = was.role === now.role ? '' : ` -> ${now.role}`;
  const term = was.term === now.term ? '' : ` t${now.term}`;
  const last = was.last.index === now.last.index ? '' : ` log ${now.last.index}/${now.last.term}`;
  const commit = was.commitIndex === now.commitIndex ? '' : ` commit ${now.commitIndex}`;
  const cited = rules.map(({ rule }) => rule).join(' ');
  return `${source}${role}${term}${last}${commit}${cited === '' ? '' : ` [${cited}]`}`;
}
