import { existsSync, globSync, readdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { referencePages } from '../../../scripts/docs/reference.ts';
import { PROBLEM_NAMES } from '../../../src/shared/health/problems.ts';
import {
  allSamples,
  commandsIn,
  originalOf,
  PAGE_OF_CLIENT,
  PAGES,
  PAGES_BESIDE_CODE,
  samplesOf,
  textOf,
} from './pages.ts';

const found = (page: string, form: RegExp) => [...textOf(page).matchAll(form)].map(m => m[1]!);

function anchorsOf(page: string): string[] {
  const titles = found(page, /^#+ (.*)$/gm).map(title => title.toLowerCase());
  return titles.map(title => title.replace(/[^\p{L}\d -]/gu, '').replaceAll(' ', '-'));
}

function leadsSomewhere(page: string, link: string): boolean {
  const [path, anchor] = link.split('#');
  const target = path === '' ? page : join(dirname(page), path!);
  return existsSync(target) && (anchor === undefined || anchorsOf(target).includes(anchor));
}

test.each([...PAGES, ...PAGES_BESIDE_CODE, PAGE_OF_CLIENT, 'examples/README.md'])(
  'the links, files and scripts that %s names are there',
  page => {
    const { scripts } = JSON.parse(textOf('package.json'));
    const files = found(
      page,
      /[` ]((?:src|test|docs|scripts|examples)\/[\w./-]+\.(?:ts|mjs|md))\b/g,
    );
    const benches = found(page, /npm run bench -- (\w[\w-]*)/g).map(name => `bench/${name}.ts`);
    expect([
      ...found(page, /\]\((?!https?:)([^)\s]+)\)/g).filter(link => !leadsSomewhere(page, link)),
      ...[...files, ...benches].filter(file => !existsSync(file)),
      ...found(page, /npm run ([\w:-]+)/g).filter(name => !(name in scripts)),
    ]).toEqual([]);
  },
);

const linksOf = (text: string) =>
  [...text.matchAll(/\]\((.+)\)/g)].map(([, link]) => join('docs', link!));
const CONTENTS = textOf('docs/contents.md');

test('the contents list each English page', () => {
  const listed = [...linksOf(CONTENTS), 'docs/index.md', 'docs/contents.md'];
  const english = PAGES.filter(page => page.startsWith('docs/') && originalOf(page) === page);
  const elsewhere = ['ARCHITECTURE.md', PAGE_OF_CLIENT, ...PAGES_BESIDE_CODE];
  // Two paths may share a page.
  expect([...new Set(listed)].sort()).toEqual([...english, ...elsewhere].sort());
});

test('the package has each page of the contents', () => {
  const patterns: string[] = JSON.parse(textOf('package.json')).files;
  const packed = globSync(patterns.filter(pattern => pattern.includes('md')));
  expect(linksOf(CONTENTS).filter(page => !packed.includes(page))).toEqual([]);
});

test('among the paths, no page names the first releases', () => {
  const paths = linksOf(CONTENTS.split('\n## Reference\n')[0]!);
  const release =
    /\b(?:of|from|to|before|since|until|runs?|release|Kontiki) 0\.[1-6]\b(?![.\d]| [s%m])/;
  expect(paths.filter(page => release.test(textOf(page)))).toEqual([]);
});

test('the addresses that messages name are there', () => {
  const ofReleases = Object.entries({
    guide: 'checkpoints instances join locks orms schedules sqlite sqlite-data stores',
    operate:
      'backup compose-and-systemd divergence health kubernetes permissions recovery security startup troubleshooting upgrade',
    reference: 'backups etcd guarantees join-cluster metrics tls',
  }).flatMap(([folder, names]) => names.split(' ').map(name => `${folder}/${name}`));
  const sources = readdirSync('src', { recursive: true, encoding: 'utf8' }).filter(file =>
    file.endsWith('.ts'),
  );
  const named = sources.flatMap(file => found(`src/${file}`, /\b(docs\/[\w/-]+\.md(?:#[\w-]+)?)/g));
  expect(named).toContain('docs/guide/instances.md#split-brain');
  const addresses = [...named, ...ofReleases.map(name => `docs/${name}.md`)];
  expect(addresses.filter(address => !leadsSomewhere('README.md', address))).toEqual([]);
});

const TRANSLATIONS = PAGES.filter(page => originalOf(page) !== page);

test.each(TRANSLATIONS)('%s marks its links to English pages', page => {
  const unmarked = found(page, /(?<!English)\]\(([^)#]+\.md)[^)]*\)(?!（英文）)/g);
  expect(unmarked.filter(link => !TRANSLATIONS.includes(join(dirname(page), link)))).toEqual([]);
});

test.each(TRANSLATIONS)(
  '%s has the commands, programs and outputs of the English page',
  translation => {
    const codeOf = (page: string) =>
      commandsIn(samplesOf(page, 'sh', 'js', 'ts', 'text', 'console'));
    expect(codeOf(translation)).toEqual(codeOf(originalOf(translation)));
  },
);

test('the cron job of the README is the one that test/library/instances/examples.long.test.ts starts', () => {
  expect(samplesOf('README.md', 'js')[1]!.text).toBe(
    samplesOf('docs/guide/join.md', 'js')[0]!.text,
  );
});

test('the files on the page of frameworks are those that test/platforms/frameworks runs', () => {
  const blocks = samplesOf('docs/guide/frameworks.md', 'js', 'ts');
  const files = blocks.flatMap(({ text }) => [...text.matchAll(/^\/\/ (\S+)\n(.*)/gs)]);
  expect(files).not.toEqual([]);
  for (const [, name, text] of files) {
    const paths = readdirSync('examples/frameworks').map(
      one => `examples/frameworks/${one}/${name}`,
    );
    expect(paths.filter(existsSync).map(textOf)).toContain(text);
  }
});

test('the tables of errors, options and figures are those of the sources (npm run generate -- docs)', () => {
  for (const [file, text] of referencePages()) expect(textOf(file)).toBe(text);
});

test('the table of problems has each name once', () => {
  const table = textOf('docs/operate/troubleshooting.md').split('\n## Named problems')[1]!;
  const cells = [...table.matchAll(/^\| [^|]+ \| ([^|]+) \|/gm)].map(([, names]) => names!);
  expect(
    cells
      .join()
      .match(/[A-Z_]{2,}/g)!
      .sort(),
  ).toEqual([...PROBLEM_NAMES].sort());
});

test('no command stands in a block without a language, where no test would run it', () => {
  const blocks = allSamples('').filter(({ page }) => page !== 'CONTRIBUTING.md');
  expect(blocks.filter(({ text }) => /^(npm|npx|kontiki|etcdctl) /m.test(text))).toEqual([]);
});
