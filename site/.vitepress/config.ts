// The site of the docs. scripts/site.mjs puts its pages together in pages/.

import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { defineConfig } from 'vitepress';

const pages = join(import.meta.dirname, '../pages');
const page = (text: string, link: string) => ({ text, link });
const decisions = readdirSync(join(pages, 'adr')).sort();

const capital = (text: string) => text[0]!.toUpperCase() + text.slice(1);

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
  // Files outside docs/ are not part of the site, and the default URLs of the server are not links.
  ignoreDeadLinks: [/\.\.\/\.\.\//, /^http:\/\/localhost/],
  themeConfig: {
    search: { provider: 'local' },
    nav: [
      page('Start', '/guide/start'),
      page('Embed', '/guide/locks'),
      page('Operate', '/operate/running'),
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
          const name = file.replace(/\.md$/, '');
          return page(name.slice(5).replaceAll('-', ' '), `/adr/${name}`);
        }),
      },
    ],
  },
});
