// What the pages for operators mention in their text is tried somewhere. Tests name a flag, a command or a call only
// to use it, so looking for its name in them is enough to notice one that nobody tries.

import { readdirSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';

const CODE = /```\w*\n([\s\S]*?)```|`([^`\n]+)`/g;
const COMMENT = /^\s*(?:\/\/|\/?\*).*|\s\/\/ .*/gm;
const TYPED =
  /(?<![\w-])--[a-z-]+[a-z]\b(?!-)|(?:etcdctl member|kontiki) [a-z][a-z-]*|members\.[a-z]+\(/g;

/** As tests write it: the words of a command are arguments there. */
function inTests(typed: string): RegExp {
  const words = typed.replace(/^etcdctl |^kontiki /, '').split(' ');
  if (typed.startsWith('--')) return new RegExp(`${typed}(?![\\w-])`);
  if (typed.endsWith('(')) return new RegExp(typed.replace(/[.(]/g, '\\$&'));
  return new RegExp(words.map(word => `'${word}'`).join(', '));
}

function filesIn(dir: string): string[] {
  const all = readdirSync(dir, { recursive: true, encoding: 'utf8' });
  return all.filter(file => file.endsWith('.ts')).map(file => `${dir}/${file}`);
}

test('each message in the tables of the page on troubleshooting is in the sources', () => {
  const files = filesIn('src').filter(file => !file.endsWith('.test.ts'));
  const text = files.map(file => readFileSync(file, 'utf8')).join('\n');
  const sources = text.replace(/['`] \+\n\s*['`]/g, '');
  const page = readFileSync('docs/operate/troubleshooting.md', 'utf8');
  const cells = [...page.matchAll(/^\| (`.*?`) \|/gm)].flatMap(([, cell]) => cell!.split('`, `'));
  const quoted = cells.map(cell => cell.replaceAll('`', '')).filter(cell => cell.includes(' '));
  expect(quoted.length).toBeGreaterThan(10);
  expect(quoted.filter(message => !sources.includes(message))).toEqual([]);
});

test('each command, flag and call in the pages for operators is used by a test', () => {
  const tests = [...filesIn('test'), ...filesIn('src').filter(file => file.endsWith('.test.ts'))];
  const sources = tests.map(file => readFileSync(file, 'utf8').replace(COMMENT, '')).join('\n');
  const pages = [
    ...['run-and-resize', 'recovery', 'security', 'upgrade', 'troubleshooting', 'health'].map(
      name => `operate/${name}`,
    ),
    ...['membership', 'tls', 'server'].map(name => `reference/${name}`),
  ];
  const code = pages.flatMap(page => [...readFileSync(`docs/${page}.md`, 'utf8').matchAll(CODE)]);
  const typed = new Set(code.flatMap(([, block, inline]) => (block ?? inline)!.match(TYPED) ?? []));
  expect(typed.size).toBeGreaterThan(25);
  expect([...typed].filter(text => !inTests(text).test(sources))).toEqual([]);
});
