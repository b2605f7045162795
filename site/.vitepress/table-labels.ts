import type { MarkdownRenderer } from 'vitepress';

/** Gives each cell of a table the heading of its column as `data-label`, for the layout on phones. */
export function tableLabels(markdown: MarkdownRenderer): void {
  markdown.core.ruler.push('table-labels', ({ tokens }) => {
    let headings: string[] = [];
    let column = 0;
    for (const [i, token] of tokens.entries()) {
      if (token.type === 'table_open') headings = [];
      if (token.type === 'tr_open') column = 0;
      if (token.type === 'th_open') headings.push(tokens[i + 1]!.content.replaceAll('`', ''));
      if (token.type !== 'td_open') continue;
      const heading = headings[column++];
      if (heading) token.attrSet('data-label', heading);
    }
  });
}
