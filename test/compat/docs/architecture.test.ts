// The lists of folders in ARCHITECTURE.md and test/README.md are those of the tree.

import { readdirSync } from 'node:fs';
import { createRequire } from 'node:module';
import { expect, test } from 'vitest';
import { textOf } from './pages.ts';

const ARCHITECTURE = textOf('ARCHITECTURE.md');
/** The column in which the descriptions of a stack begin. */
const DESCRIPTION_AT = 34;

const foldersIn = (folder: string): string[] =>
  readdirSync(folder, { withFileTypes: true })
    .filter(entry => entry.isDirectory())
    .map(({ name }) => name);

const namesIn = (cell: string): string[] => [...cell.matchAll(/`(.+?)`/g)].map(([, name]) => name!);

/** The cells of each row of the table whose header begins with `| folder |`. */
function tableOfFolders(text: string): string[][] {
  const [table] = /^\| folder \|.*?\n\n/ms.exec(text)!;
  const rows = table.trim().split('\n').slice(2);
  return rows.map(row => row.split('|').slice(1));
}

/** The rows of a stack, highest first. A row continues in the next line after a comma. */
function layersOf(stack: string): string[][] {
  const names = stack.split('\n').map(line => line.slice(0, DESCRIPTION_AT).trim());
  const rows = names.join('\n').replaceAll(',\n', ', ').trim().split('\n');
  return rows.map(row => row.split(', '));
}

test('the table of modules has each module of src', () => {
  const listed: string[] = [];
  let folder = '';
  for (const [folderCell, modules] of tableOfFolders(ARCHITECTURE)) {
    folder = namesIn(folderCell!)[0] ?? folder;
    listed.push(...namesIn(modules!).map(name => `${folder}/${name}`));
  }
  // `cli` is one module.
  const modules = foldersIn('src')
    .filter(name => name !== 'cli')
    .flatMap(parent => foldersIn(`src/${parent}`).map(name => `${parent}/${name}`));
  expect(listed.sort()).toEqual(modules.sort());
});

test('the stacks of layers have each folder, in the order that CI enforces', () => {
  const documented: Record<string, string[]> = {};
  for (const [, path, stack] of ARCHITECTURE.matchAll(/^`([\w/]+)`:\n\n```\n(.*?)^```$/gms)) {
    const layers = layersOf(stack!);
    for (const [row, names] of layers.entries()) {
      const below = layers.slice(row + 1).flat();
      for (const name of names) documented[`${path}/${name}`] = below.toSorted();
    }
  }
  // The configuration has a rule for each folder that exists.
  const config = createRequire(import.meta.url)('../../../.dependency-cruiser.cjs');
  const enforced: Record<string, string[]> = {};
  for (const { comment = '' } of config.forbidden as { comment?: string }[]) {
    const [, path, name, below] = /^in src\/(\S+), (\S+) may import: (.*)/.exec(comment) ?? [];
    if (path === undefined) continue;
    const hasFiles = readdirSync(`src/${path}`).some(file => /(?<!\.test)\.ts$/.test(file));
    if (name === '*.ts' && !hasFiles) continue;
    enforced[`${path}/${name}`] = below === 'nothing' ? [] : below!.split(', ').sort();
  }
  expect(Object.keys(enforced)).toContain('library/run/folder');
  expect(documented).toEqual(enforced);
});

test('the table of tests has each folder of test', () => {
  const listed = tableOfFolders(textOf('test/README.md')).flatMap(([cell]) => namesIn(cell!));
  expect(listed.sort()).toEqual(foldersIn('test').sort());
});
