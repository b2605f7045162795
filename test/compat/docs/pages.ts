// The pages of the manual, and the code that stands in them.

import { globSync, readdirSync, readFileSync } from 'node:fs';

const SECTIONS = ['guide', 'operate', 'reference', 'internals', 'zh', 'zh/guide', 'zh/operate'].map(
  name => `docs/${name}`,
);

export const PAGES = ['.', 'docs', ...SECTIONS].flatMap(folder => {
  const names = readdirSync(folder).filter(name => name.endsWith('.md'));
  return names.map(name => (folder === '.' ? name : `${folder}/${name}`));
});

/** The pages that describe code, and so are beside it. */
export const PAGES_BESIDE_CODE = globSync(['src/**/*.md', 'test/*.md']);

export const PAGE_OF_CLIENT = 'packages/client/from-etcd3.md';

/** Their samples need an etcd, a database, damaged data or a platform, and belong to the tests and proofs of their subject. */
export const WITH_OWN_TESTS = [
  'operate/backup',
  'reference/backups',
  'guide/client',
  'guide/frameworks',
  'guide/prepare-project',
  'guide/orms',
  'guide/web-app',
  'guide/existing-app',
  'guide/existing-image',
  'operate/three-machines',
  'reference/older-releases',
  'guide/payload',
  'operate/deploy-with-disks',
  'reference/helm-app',
  'guide/stores',
  'operate/divergence',
  'reference/etcd',
  'reference/gateway',
  'operate/security',
  'operate/from-etcd',
  'operate/kubernetes',
  'operate/compose-and-systemd',
].map(name => `docs/${name}.md`);

export interface Sample {
  readonly page: string;
  readonly language: string;
  readonly text: string;
  /** What the page says that it prints. */
  readonly prints: string | undefined;
}

/** A block may be indented, as a step of a procedure. */
const BLOCK = /^( *)```(\w*)\n(.*?)^\1```$(?:\n\nIt prints\n\n```\n(.*?)^```$)?/gms;

export const textOf = (page: string) => readFileSync(page, 'utf8');

export function samplesOf(page: string, ...languages: string[]): Sample[] {
  return [...textOf(page).matchAll(BLOCK)]
    .map(([, indent, language, text, prints]) => ({
      page,
      language: language!,
      text: text!.replace(new RegExp(`^${indent}`, 'gm'), ''),
      prints,
    }))
    .filter(({ language }) => languages.includes(language));
}

/** The English page of a Chinese one, or the page itself. */
export const originalOf = (page: string) => page.replace(/zh\/|\.zh-CN/, '');

/** Those of the English pages. A translation has the same ones. */
export function allSamples(...languages: string[]): Sample[] {
  const pages = PAGES.filter(page => !WITH_OWN_TESTS.includes(page) && originalOf(page) === page);
  return pages.flatMap(page => samplesOf(page, ...languages));
}

/** One command a line, without comments. */
export function commandsIn(samples: readonly Sample[]): string[] {
  const lines = samples.flatMap(({ text }) =>
    text
      .replace(/\\\n */g, '')
      .trim()
      .split('\n'),
  );
  return lines.map(line => line.replace(/ +# .*/, ''));
}

/** The blocks of a page whose first line names their file. */
export function filesOf(page: string): Record<string, string> {
  const named = samplesOf(page, 'js', 'sh').flatMap(({ text }) => {
    const name = /^(?:\/\/|#) (\S+)\n/.exec(text)?.[1];
    return name === undefined ? [] : [[name, text] as const];
  });
  return Object.fromEntries(named);
}

/** The files that the guides to SQLite share: backups.mjs and start.sh. */
export const sharedFiles = () => filesOf('docs/guide/prepare-project.md');

/** The commands of docs/guide/install.md: its block for a tarball, or a row of its table. */
export function installCommands(source: string): string[] {
  if (source === 'a tarball') return commandsIn(samplesOf('docs/guide/install.md', 'sh'));
  const rows = textOf('docs/guide/install.md').split('\n');
  const cell = rows.find(row => row.startsWith(`| ${source} |`))!.split('|')[2]!;
  return [...cell.matchAll(/`(.+?)`/g)].map(([, command]) => command!);
}
