// Where the surface is written down: test/compat/surface has a text for each released commit, in their order, and `now.txt`.

import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { declarationsOf } from './declarations.ts';
import { programOf } from './program.ts';
import { readSurface, type Surface, surfaceOf } from './surface-text.ts';

export const FOLDER = join(import.meta.dirname, '../../test/compat/surface');
export const NOW = 'now.txt';

/** `1-18599c6.txt` and so on. */
export function releases(): string[] {
  return readdirSync(FOLDER)
    .filter(name => /^\d+-\w+\.txt$/.test(name))
    .toSorted((a, b) => Number.parseInt(a, 10) - Number.parseInt(b, 10));
}

/** The whole surface, as written in the last of these files and those before it. */
export function writtenSurface(names: readonly string[]): Surface {
  return readSurface(names.map(name => readFileSync(join(FOLDER, name), 'utf8')));
}

/** Of the sources in a checkout. */
export async function presentSurface(root: string): Promise<Surface> {
  return surfaceOf([...(await declarationsOf(root)), ...(await programOf(root))]);
}
