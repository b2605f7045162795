import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { referencePages } from '../../scripts/docs/reference.ts';
import { allSamples, commandsIn, PAGES, samplesOf, textOf } from './pages.ts';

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

test.each(PAGES)('the links, files and scripts that %s names are there', page => {
  const { scripts } = JSON.parse(textOf('package.json'));
  const files = found(page, /[` ]((?:src|test|docs|scripts|examples)\/[\w./-]+\.(?:ts|mjs|md))\b/g);
  const benches = found(page, /npm run bench -- (\w[\w-]*)/g).map(name => `bench/${name}.ts`);
  expect([
    ...found(page, /\]\((?!https?:)([^)\s]+)\)/g).filter(link => !leadsSomewhere(page, link)),
    ...[...files, ...benches].filter(file => !existsSync(file) && file !== 'test/stock.test.ts'),
    ...found(page, /npm run ([\w:-]+)/g).filter(name => !(name in scripts)),
  ]).toEqual([]);
});

test('the README leads to each page', () => {
  const unlisted = PAGES.filter(page => !textOf('README.md').includes(`](${page})`));
  // Released versions name these paths, so each of them points to its page.
  const pointers = ['docs/divergence.md', 'docs/etcd.md', 'docs/upgrade.md'];
  expect(unlisted.sort()).toEqual(['README.md', 'docs/index.md', ...pointers].sort());
});

test('the Chinese README has the commands and programs of the English one', () => {
  const codeOf = (page: string) => commandsIn(samplesOf(page, 'sh', 'js'));
  expect(codeOf('README.zh-CN.md')).toEqual(codeOf('README.md'));
});

test('the cron job of the README is the one that test/instances/examples.long.test.ts starts', () => {
  const firstProgramOf = (page: string) => samplesOf(page, 'js')[0]!.text;
  expect(firstProgramOf('README.md')).toBe(firstProgramOf('docs/guide/join.md'));
});

test('the tables of errors and options are those of the sources (npm run generate -- docs)', () => {
  for (const [file, text] of referencePages()) expect(textOf(file)).toBe(text);
});

test('no command stands in a block without a language, where no test would run it', () => {
  const blocks = allSamples('').filter(({ page }) => page !== 'CONTRIBUTING.md');
  expect(blocks.filter(({ text }) => /^(npm|npx|kontiki|etcdctl) /m.test(text))).toEqual([]);
});
