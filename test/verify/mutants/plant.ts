// Bundles a program with changed sources: how a bug gets into the code, which knows nothing of it.

import { readFileSync } from 'node:fs';
import { basename, resolve } from 'node:path';
import { type BuildOptions, build } from 'esbuild';
import { describeMismatch } from './mismatch.ts';
import type { Edit } from './mutant.ts';

/** Each edit replaces a text that must occur exactly once in its file. */
export async function plant(
  edits: readonly Edit[],
  program: string,
  outfile: string,
  options: BuildOptions = {},
): Promise<void> {
  const changed = changedSources(edits);
  // Each file that passes the filter costs a call from esbuild's process.
  const filter = new RegExp(`(${edits.map(({ file }) => basename(file)).join('|') || '^'})$`);
  await build({
    entryPoints: [program],
    outfile,
    bundle: true,
    format: 'esm',
    platform: 'node',
    logLevel: 'error',
    ...options,
    plugins: [
      {
        name: 'plant',
        setup(b) {
          b.onLoad({ filter }, ({ path }) => {
            const contents = changed.get(path);
            return contents === undefined ? undefined : { contents, loader: 'ts' };
          });
        },
      },
    ],
  });
}

/** The text of each file that is changed. */
export function changedSources(edits: readonly Edit[]): Map<string, string> {
  const changed = new Map<string, string>();
  for (const { file, find, replace } of edits) {
    const path = resolve(file);
    const source = changed.get(path) ?? readFileSync(path, 'utf8');
    if (source.split(find).length !== 2) throw new Error(describeMismatch(file, source, find));
    changed.set(
      path,
      source.replace(find, () => replace),
    );
  }
  return changed;
}
