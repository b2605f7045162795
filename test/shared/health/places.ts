// Reads the verdict from each place that shows it, and runs the commands that `kontiki status` prints.

import { execFile } from 'node:child_process';
import { expect } from 'vitest';
import { shellWord } from '../../../src/core/base/shell-word.ts';
import { kindsWith, PROBLEM_NAMES } from '../../../src/shared/health/problems.ts';
import type { ClusterHealth, Problem, ProblemName } from '../../../src/shared/health/report.ts';
import { runHere } from '../../cli/program.ts';
import { ConsoleClient } from '../../support/console-client.ts';
import { serverCommand } from '../../support/process-program.ts';

/** A verdict and the names of its problems, such as `degraded DISK_STALLED`. */
export function summary(health: string, problems: readonly ({ name: string } | string)[]): string {
  const names = problems.map(one => (typeof one === 'string' ? one : one.name));
  return [health, ...[...new Set(names)].sort()].join(' ');
}

export function inMetrics(text: string): string {
  const raised = [...text.matchAll(/^kontiki_health\{.*problem="(\w+)"\} ([1-4])$/gm)];
  const level = Math.max(0, ...raised.map(match => Number(match[2])));
  const health = ['healthy', 'healthy', 'degraded', 'degraded', 'unavailable'][level]!;
  return summary(
    health,
    raised.map(match => match[1]!),
  );
}

export function inLog(text: string): string {
  const open = new Map<string, string>();
  for (const [, title, name, end] of text.matchAll(
    /problem (([A-Z_]+)(?: \(.*?\))?)(:| is over)/g,
  )) {
    if (end === ':') open.set(title!, name!);
    else open.delete(title!);
  }
  return summary([...text.matchAll(/verdict (\w+):/g)].at(-1)?.[1] ?? 'healthy', [
    ...open.values(),
  ]);
}

export async function inConsole(url: string): Promise<string> {
  const { health, problems } = await new ConsoleClient(url).read('cluster');
  return summary(health, problems);
}

export async function statusOf(
  ...flags: string[]
): Promise<{ health: ClusterHealth; problems: Problem[] }> {
  const { code, stdout, stderr } = await runHere(['status', '-o', 'json', ...flags]);
  const status = JSON.parse(stdout || stderr);
  expect(['healthy', 'degraded', 'unavailable'][code!], stdout).toBe(status.health);
  return status;
}

export async function inStatus(...flags: string[]): Promise<string> {
  const { health, problems } = await statusOf(...flags);
  return summary(health, problems);
}

/** Resolves to the output of a problem's command, with its exit code on the last line. */
export async function runCommand(
  problems: readonly Problem[],
  name: ProblemName,
  cwd?: string,
): Promise<string> {
  const { command } = problems.find(one => one.name === name)!;
  const program = (await serverCommand()).slice(0, -1).map(shellWord).join(' ');
  const script = `kontiki() { ${program} "$@"; }; exec 2>&1; ${command}; echo "exit $?"`;
  return new Promise(resolve =>
    execFile('bash', ['-c', script], { cwd }, (_, out) => resolve(out)),
  );
}

/** The problems of this kind of cluster that the source of a test file does not name. */
export function untested(kind: 'server' | 'library', source: string): ProblemName[] {
  const expected = [...source.matchAll(/'(?:healthy|degraded|unavailable) ([A-Z_ ]+)'/g)];
  const names = expected.flatMap(match => match[1]!.split(' '));
  return PROBLEM_NAMES.filter(name => kindsWith(name).includes(kind) && !names.includes(name));
}
