// `npm run audit`: users' audits see only the dependencies in package.json, so this covers the code that is bundled.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { answerHelp, ensureBuilt, ensureInstalled, refuseUnknown, root } from './lib.mjs';
import { auditPackages } from './package/audit.mjs';
import { packagesInNotices } from './package/notices.mjs';

const USAGE = `npm run audit
Asks the registry for advisories on the packages that are bundled into dist/, and fails if there is one.
A registry that does not answer audits is reported, and is no failure.`;
answerHelp(USAGE);
refuseUnknown([], USAGE);

ensureInstalled();
ensureBuilt();
const notices = ['NOTICES.md', 'ui/NOTICES.md'].map(file =>
  readFileSync(join(root, 'dist', file), 'utf8'),
);
const { hasFailed, text } = await auditPackages(packagesInNotices(notices.join('\n')));
console.log(text);
if (hasFailed) process.exit(1);
