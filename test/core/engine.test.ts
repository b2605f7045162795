// Keeps the engine's folder readable alone: its README names what exists, and its files know nothing of their users.

import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';

const ENGINE = 'src/core/engine';
const read = (path: string): string => readFileSync(join(ENGINE, path), 'utf8');
const readme = read('README.md');
const sources = readdirSync(ENGINE, { recursive: true, encoding: 'utf8' }).filter(path =>
  path.endsWith('.ts'),
);
const extensions = sources.filter(path => /^raft\/extensions\/[^.]+\.ts$/.test(path));

test('each function of the README is declared in the file that it links to', () => {
  const links = [...readme.matchAll(/`(#?\w+)\(\)` in \[[\w.-]+\]\((.+?)\)/g)];
  expect(links.length).toBe(readme.match(/`#?\w+\(\)`/g)!.length);
  const missing = links.filter(([, name, path]) => {
    const declaration = new RegExp(
      `^(?:  |(?:export )?(?:async )?function )(?:async )?${name}\\(`,
      'm',
    );
    return !declaration.test(read(path!));
  });
  expect(missing.map(([link]) => link)).toEqual([]);
});

test('each link of the README leads to a file', () => {
  const paths = [...readme.matchAll(/\]\(([^)#]+)/g)].map(([, path]) => path!);
  expect(paths.filter(path => !existsSync(join(ENGINE, path)))).toEqual([]);
});

test('the README has at most 2,000 words', () => {
  expect(readme.replaceAll(/\]\(.+?\)/g, '').match(/\S*\w\S*/g)!.length).toBeLessThanOrEqual(2000);
});

test.each(extensions)('%s is listed, and begins with its problem and why it is safe', path => {
  expect(readme).toContain(`](${path})`);
  const [header] = read(path).split('\n\n');
  // The driver's file has that text for this one.
  if (!path.endsWith('lease-view.ts')) expect(header).toMatch(/The problem: .*Why it is safe/s);
});

test('no file speaks of instances, guests, standbys, checkpoints or launchers', () => {
  const foreign = /instance(?!of)|guest|standby|checkpoint|launcher/i;
  const textOf = (path: string) =>
    read(path).replaceAll(/WebAssembly\.Instance|Instance: new/g, '');
  expect(sources.filter(path => foreign.test(textOf(path)))).toEqual([]);
});
