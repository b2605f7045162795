// The rows of the table of problems in docs/operate/health.md, from the catalogue.

import type { Problem } from '../../src/shared/console/api.ts';
import { CATALOGUE } from '../../src/shared/health/catalogue.ts';
import { kindsWith, makeProblem, PROBLEM_NAMES } from '../../src/shared/health/problems.ts';

const LABELS = { server: '**Server:**', library: '**Library:**' };
/** Quoted commands, options, calls and names of options in the catalogue's plain text. */
const CODE = /`[^`]+`|--[a-z-]+|[\w.]+\(\)(\.\w+)?|\b[a-z]+Ms\b|rejoin: true/g;

const markCode = (text: string) =>
  text.replace(CODE, code => (code.startsWith('`') ? code : `\`${code}\``));

function stepsOf(name: Problem['name']): string {
  const { steps } = CATALOGUE[name];
  if (steps === undefined) return '';
  const fixed = steps.fixed === steps.declared ? '' : ` *With fixed ids:* ${steps.fixed}`;
  return ` *Without disks:* ${steps.instances} *With disks:* ${steps.declared}${fixed}`;
}

export function problemRows(): string[][] {
  return PROBLEM_NAMES.map(name => {
    const kinds = kindsWith(name);
    const facts = { subject: 'NAME', address: 'HOST:PORT' };
    const problems = kinds.map(kind => makeProblem({ kind }, name, facts));
    const cell = (textOf: (problem: Problem) => string): string => {
      const texts = problems.map(textOf);
      if (new Set(texts).size === 1) return texts[0]!;
      return texts.flatMap((text, i) => (text ? `${LABELS[kinds[i]!]} ${text}` : [])).join(' ');
    };
    return [
      `\`${name}\``,
      (kinds.length === 1 ? `${LABELS[kinds[0]!]} ` : '') +
        cell(({ meaning }) => markCode(meaning)),
      cell(({ advice }) => markCode(advice)) + markCode(stepsOf(name)),
      cell(({ command }) => (command === null ? '' : `\`${command}\``)),
    ];
  });
}
