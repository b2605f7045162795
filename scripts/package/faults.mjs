// Prints what publint and "Are the types wrong?" find in the packed file that it is given, and nothing when all is
// well. A process of its own, for the second one computes for seconds without a pause.

import { readFileSync } from 'node:fs';
import { checkPackage, createPackageFromTarballData } from '@arethetypeswrong/core';
import { publint } from 'publint';
import { formatMessage } from 'publint/utils';

// Some entry points are ESM only: `require()` gets an ES module, and resolvers without `exports` find nothing.
const NOT_SERVED = ['node10', 'node16-cjs'];

const tarball = new Uint8Array(readFileSync(process.argv[2]));

const { messages, pkg } = await publint({ pack: { tarball: tarball.buffer } });
for (const message of messages) console.log(formatMessage(message, pkg, { color: false }));

const { types, problems } = await checkPackage(createPackageFromTarballData(tarball));
if (!types) console.log('The package has no types.');
for (const problem of problems ?? []) {
  if (!NOT_SERVED.includes(problem.resolutionKind))
    console.log(JSON.stringify(problem, withoutTrace));
}

/** The trace of a failed resolution has hundreds of lines. */
function withoutTrace(key, value) {
  return key === 'trace' ? undefined : value;
}
