// Before `npm publish`: npm leads readers by these addresses to the source, the pictures and the issues, and a version
// that was published without them can't be mended.

import { answerHelp, packageJson, run } from './lib.mjs';

answerHelp(
  'npm run prepublishOnly\nChecks package.json, and runs the tests of CI. npm runs this before it publishes.',
);
const published = packageJson();
const missing = ['repository', 'homepage', 'bugs'].filter(name => published[name] === undefined);
if (missing.length > 0) {
  console.error(`Nothing was published. Add to package.json first: ${missing.join(', ')}.`);
  process.exit(1);
}
run('npm', ['test']);
run('npm', ['run', 'check']);
