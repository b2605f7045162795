// `npm run docs` writes the tables of docs/errors.md and docs/options.md anew from the sources.

import { writeFileSync } from 'node:fs';
import { referencePages } from './docs/reference.ts';

for (const [file, text] of referencePages()) writeFileSync(file, text);
