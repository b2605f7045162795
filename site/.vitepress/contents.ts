// The site's navigation, from the headings and lists of docs/contents.md.

import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { OUTSIDE_PAGES } from './outside-pages.ts';

interface Page {
  readonly text: string;
  readonly link: string;
}

interface Group {
  readonly text: string;
  readonly items: Page[];
  readonly collapsed?: boolean;
}

const docs = join(import.meta.dirname, '../../docs');
const read = (file: string): string => readFileSync(join(docs, file), 'utf8');

export const page = (text: string, link: string): Page => ({ text, link });

/** The address on the site of a link's target in contents.md. */
function addressOf(target: string): string {
  const path = target.startsWith('../') ? OUTSIDE_PAGES.get(target.slice('../'.length))! : target;
  return `/${path.replace(/\.md$/, '')}`;
}

/** One group for each heading that has links below it. */
function groupsIn(markdown: string): Group[] {
  const groups = markdown.split(/^#+ /m).map(section => ({
    text: section.split('\n')[0]!,
    items: [...section.matchAll(/^ *\S+ \[(.+)\]\((.+\.md)\)$/gm)].map(([, text, target]) =>
      page(text!, addressOf(target!)),
    ),
  }));
  return groups.filter(({ items }) => items.length > 0);
}

function decisions(): Page[] {
  return readdirSync(join(docs, 'adr'))
    .sort()
    .map(file => {
      const [, heading] = /^# (.*)/.exec(read(`adr/${file}`))!;
      return page(heading!.replaceAll('`', ''), `/adr/${file.replace(/\.md$/, '')}`);
    });
}

/** Three sidebars: the guides with operation, the reference and the internals. A page shows the one that lists it. */
export function sidebars(): Record<string, Group[]> {
  const [paths, reference, internals] = read('contents.md')
    .split(/^(?=## (?:Reference|Internals)$)/m)
    .map(groupsIn) as [Group[], Group[], Group[]];
  reference.push({ text: 'Types', items: [page('All exported names', '/api/')] });
  internals.push({ text: 'Decisions', collapsed: true, items: decisions() });

  const byFolder: Record<string, Group[]> = {
    '/': paths,
    '/reference/': reference,
    '/api/': reference,
    '/internals/': internals,
    '/adr/': internals,
  };
  const byPage = [paths, reference, internals].flatMap(sidebar =>
    sidebar
      .flatMap(({ items }) => items)
      .filter(({ link }) => (byFolder[`/${link.split('/')[1]}/`] ?? paths) !== sidebar)
      .map(({ link }) => [`${link}.md`, sidebar]),
  );
  // Among keys with equally many slashes, VitePress takes the first that is a prefix of the page's path.
  return { ...Object.fromEntries(byPage), ...byFolder };
}
