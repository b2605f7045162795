// Formats the named problems in the output of `kontiki status`.

import { escapeControls } from '../../core/base/escape.ts';
import { problemTitle } from '../../shared/health/problems.ts';
import type { Problem } from '../../shared/health/report.ts';
import type { Style } from '../terminal/style.ts';
import { printable } from '../terminal/table.ts';

const WRAP_COLUMNS = 100;

/** Formats the problems for the terminal. Problems that differ only in their subject share one explanation. */
export function formatProblems(problems: readonly Problem[], style: Style): string {
  const names = [...new Set(problems.map(({ name, meaning }) => name + meaning))];
  const groups = names.map(key => problems.filter(({ name, meaning }) => name + meaning === key));
  return groups.map(group => `\n${formatGroup(group, style).join('\n')}\n`).join('');
}

function formatGroup(group: readonly Problem[], style: Style): string[] {
  const { severity, meaning, advice } = group[0]!;
  const paint = severity === 'critical' ? style.red : style.yellow;
  const commands = new Set(group.flatMap(({ command }) => command ?? []));
  return [
    ...group.map(one =>
      `${paint(printable(problemTitle(one)))}  ${printable(one.detail)}`.trimEnd(),
    ),
    ...wrapped(escapeControls(`${meaning} ${advice}`)).map(line => `  ${line}`),
    ...[...commands].map(command => `  $ ${escapeControls(command)}`),
  ];
}

function wrapped(text: string): string[] {
  return text.match(new RegExp(`\\S.{0,${WRAP_COLUMNS - 1}}(?=\\s|$)`, 'g')) ?? [];
}
