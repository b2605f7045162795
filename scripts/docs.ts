// `npm run generate -- docs` rewrites the tables in docs/reference from the sources.

import { writeFileSync } from 'node:fs';
import { referencePages } from './docs/reference.ts';

for (const [file, text] of referencePages()) writeFileSync(file, text);
