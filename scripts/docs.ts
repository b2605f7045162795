// `npm run docs` writes the tables of docs/reference/errors.md and docs/reference/options.md anew from the sources.

import { writeFileSync } from 'node:fs';
import { referencePages } from './docs/reference.ts';

for (const [file, text] of referencePages()) writeFileSync(file, text);
