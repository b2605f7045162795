// The pages of the site that are outside docs/, such as those beside the code. docs/contents.md lists them.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';

const contents = readFileSync(join(import.meta.dirname, '../../docs/contents.md'), 'utf8');

/** From each page's path in the repository to its path on the site. */
export const OUTSIDE_PAGES: ReadonlyMap<string, string> = new Map(
  [...contents.matchAll(/\]\(\.\.\/(.+\.md)\)/g)].map(([, file]) => [
    file!,
    file!.replace('/README.md', '.md').toLowerCase(),
  ]),
);
