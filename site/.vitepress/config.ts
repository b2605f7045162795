// The site of the docs. scripts/site.mjs puts its pages together in pages/.

import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { defineConfig } from 'vitepress';
import { repositoryLinks } from './repository-links.ts';

const pages = join(import.meta.dirname, '../pages');
const page = (text: string, link: string) => ({ text, link });
const decisions = readdirSync(join(pages, 'adr')).sort();

const capital = (text: string) => text[0]!.toUpperCase() + text.slice(1);

/** GitHub's anchors, which the docs link to. VitePress would turn punctuation into hyphens. */
const slugify = (heading: string) =>
  heading
    .toLowerCase()
    .replace(/[^\p{L}\d _-]/gu, '')
    .replaceAll(' ', '-');

/** The README's table of pages: a section for each row. */
function sections() {
  const readme = readFileSync(join(import.meta.dirname, '../../README.md'), 'utf8');
  return [...readme.matchAll(/^\| ([\w ]+) \| (\[.*docs\/.*) \|$/gm)].map(([, title, cell]) => {
    const links = [...cell!.matchAll(/\[([^\]]+)\]\(docs(\/[\w/-]+)\.md\)/g)];
    return {
      text: capital(title!),
      items: links.map(([, text, link]) => page(capital(text!), link!)),
    };
  });
}

export default defineConfig({
  title: 'Kontiki',
  description: 'Raft for TypeScript: a library, a server and a playground',
  base: process.env['KONTIKI_SITE_BASE'] ?? '/',
  srcDir: 'pages',
  cleanUrls: true,
  markdown: {
    config: repositoryLinks,
    // Bare URLs in the docs are settings, such as the server's default address.
    linkify: false,
    anchor: { slugify },
  },
  themeConfig: {
    search: { provider: 'local' },
    nav: [
      page('Start', '/guide/join'),
      page('Embed', '/guide/locks'),
      page('Operate', '/operate/production'),
      page('API', '/api/'),
      page('How it works', '/architecture'),
    ],
    sidebar: [
      ...sections(),
      {
        text: 'API',
        items: [page('All modules', '/api/'), page('Architecture', '/architecture')],
      },
      {
        text: 'Decisions',
        collapsed: true,
        items: decisions.map(file => {
          const [, heading] = /^# (.*)/.exec(readFileSync(join(pages, 'adr', file), 'utf8'))!;
          return page(heading!.replaceAll('`', ''), `/adr/${file.replace(/\.md$/, '')}`);
        }),
      },
    ],
  },
});
