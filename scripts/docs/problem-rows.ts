// The rows of the tables of problems in docs/operate/health.md, from the catalogue.

import { kindsWith, makeProblem, PROBLEM_NAMES } from '../../src/shared/health/problems.ts';

const LABELS = { server: '**Server:**', library: '**Library:**' };
/** Quoted commands, options, calls and names of options in the catalogue's plain text. */
const CODE = /`[^`]+`|--[a-z-]+|[\w.]+\(\)(\.\w+)?|\b[a-z]+Ms\b/g;

const markCode = (text: string) =>
  text.replace(CODE, code => (code.startsWith('`') ? code : `\`${code}\``));

/** The remedies are left out: each output of a problem has the one for its kind of cluster. */
export function problemRows(product: 'both' | keyof typeof LABELS): string[][] {
  return PROBLEM_NAMES.flatMap(name => {
    const kinds = kindsWith(name);
    if (product !== (kinds.length === 1 ? kinds[0] : 'both')) return [];
    const meanings = kinds.map(kind => markCode(makeProblem({ kind }, name, {}).meaning));
    const labelled = meanings.map((meaning, i) => `${LABELS[kinds[i]!]} ${meaning}`);
    return [[`\`${name}\``, new Set(meanings).size === 1 ? meanings[0]! : labelled.join(' ')]];
  });
}
