// Turns docs/internals/figure-2.md into a page beside the playground, so that the links of cited rules work offline.
// It knows only the Markdown that this file uses: headings, paragraphs, lists and tables.

import type { Rule } from '../src/core/engine/raft/trace.ts';

export const RULES_PAGE = 'figure-2.html';

/** A rule of the paper has a row. The dissertation's rules are among the divergences. */
export function linkTo(rule: Rule): string {
  return `${RULES_PAGE}#${rule.startsWith('§') ? 'divergences' : rule}`;
}

const STYLE = `:root { color-scheme: light dark }
body { max-width: 56rem; margin: 0 auto; padding: 1rem; font: 15px/1.5 system-ui, sans-serif; overflow-wrap: anywhere }
table { border-collapse: collapse }
th, td { padding: 0.3rem 0.5rem; text-align: left; border-top: 1px solid #8886 }
td:first-child { white-space: nowrap }
:target { background: #f0936b55; scroll-margin-top: 5rem }`;

export function rulesPage(markdown: string): string {
  const body = markdown.trim().split('\n\n').map(block).join('\n');
  return `<!doctype html>
<html lang="en"><meta charset="utf-8"><meta name="viewport" content="width=device-width, initial-scale=1">
<link rel="icon" href="data:,"><title>Figure 2 in the code</title><style>${STYLE}</style>
<main>${body}</main></html>`;
}

function block(text: string): string {
  const [, marks, title = ''] = /^(#+) (.*)/.exec(text) ?? [];
  if (marks !== undefined) {
    const id = title.toLowerCase().replace(/\W+/g, '-');
    return `<h${marks.length} id="${id}">${inline(title)}</h${marks.length}>`;
  }
  if (text.startsWith('|')) {
    const [head = '', , ...rows] = text.split('\n');
    return `<table>${row(head, 'th')}${rows.map(line => row(line, 'td')).join('\n')}</table>`;
  }
  if (!text.startsWith('- ')) return `<p>${inline(text)}</p>`;
  const items = text.slice(2).split('\n- ');
  return `<ul>${items.map(item => `<li>${inline(item)}</li>`).join('\n')}</ul>`;
}

function row(line: string, tag: 'th' | 'td'): string {
  const cells = line.slice(2, -2).split(' | ');
  const id = /^\w+\d$/.test(cells[0]!) ? ` id="${cells[0]}"` : '';
  return `<tr${id}>${cells.map(cell => `<${tag}>${inline(cell)}</${tag}>`).join('')}</tr>`;
}

/** The linked files are not served, so a link into the source becomes its path. */
function inline(text: string): string {
  return text
    .replaceAll('&', '&amp;')
    .replaceAll('<', '&lt;')
    .replace(/\[[^[\]]+\]\(\.\.\/\.\.\/([^)]+)\)/g, '`$1`')
    .replace(/\[([^[\]]+)\]\([^)]+\)/g, '$1')
    .replace(/`([^`]+)`/g, '<code>$1</code>')
    .replace(/\*\*([^*]+)\*\*/g, '<b>$1</b>');
}
