// Links from the docs to files that are not pages of the site, such as examples and the chart's values.

import { existsSync } from 'node:fs';
import { join, posix } from 'node:path';
import type { MarkdownRenderer } from 'vitepress';
import { OUTSIDE_PAGES } from './outside-pages.ts';

const root = join(import.meta.dirname, '../..');
/** Such as https://github.com/OWNER/REPOSITORY/blob/main. Without it, links to the repository become plain text. */
const sourceUrl = process.env['KONTIKI_SOURCE_URL'];
const NOT_RELATIVE = /^([a-z]+:|[/#])/;

/** Returns the address on the site or in the repository, or null if there is none. Throws if the file is missing. */
function resolveLink(page: string, href: string): string | null {
  if (NOT_RELATIVE.test(href) || page.startsWith('api/')) return href;
  const source = [...OUTSIDE_PAGES].find(([, path]) => path === page)?.[0] ?? `docs/${page}`;
  const target = posix.join(posix.dirname(source), href);
  const file = target.split('#')[0]!;
  if (!existsSync(join(root, file))) throw new Error(`dead link in ${page}: ${href}`);
  if (OUTSIDE_PAGES.has(file)) return target.replace(file, `/${OUTSIDE_PAGES.get(file)}`);
  if (/^docs\/.*\.md$/.test(file)) return target.slice('docs'.length);
  if (/^docs\/[\w-]+\.yml$/.test(file)) return href;
  return sourceUrl ? `${sourceUrl}/${target}` : null;
}

export function repositoryLinks(markdown: MarkdownRenderer): void {
  markdown.core.ruler.push('repository-links', ({ tokens, env }) => {
    const inline = tokens.flatMap(({ children }) => children ?? []);
    for (const [i, token] of inline.entries()) {
      if (token.type !== 'link_open') continue;
      const href = resolveLink(env.relativePath, token.attrGet('href')!);
      if (href !== null) {
        token.attrSet('href', href);
        continue;
      }
      token.type = 'text';
      inline.slice(i).find(({ type }) => type === 'link_close')!.type = 'text';
    }
  });
}
